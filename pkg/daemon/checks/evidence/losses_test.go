package evidence

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

const (
	redisConf, durableRedis = "/etc/shop/redis.conf", "appendonly yes\nappendfsync always\n"
	noLog                   = "start_loses_data/log: /data/main/appendonly.aof: is not being written"
)

func withRedis(r *rig) {
	withDisk(r)
	for _, m := range r.nodes {
		m.write(redisConf, durableRedis)
		m.running.Runners = []drift.Runner{{PID: pid, UID: 1, Program: "/usr/bin/redis-server"}}
	}
}

// Redis ran without its log, and a planned move loaded the old one. A waiver for the file must not hide that.
func TestLogTurnedOffWarns(t *testing.T) {
	inRig(t, withRedis, func(r *rig, n1, _ *machine) {
		r.definition.Waivers = []cluster.Waiver{{Name: "w", Check: verify.CheckOwnStorage, Object: redisConf}}
		r.show()
		n1.say(drift.Service, noLog)
		r.after(within, "n1 start_loses_data")
		n1.say(drift.Service, "")
		r.after(within)
	})
}

// A wrong monitor ended the warning, check advised a restart, and the database did not start again.
func TestWarningOfLossLastsAsLongAsTheApplication(t *testing.T) {
	inRig(t, withRedis, func(r *rig, n1, _ *machine) {
		n1.say(drift.Service, noLog)
		r.after(within, "n1 start_loses_data")
		failed := *n1.View()
		failed.Groups = map[string]*state.Group{"shop": {Name: "shop", Instances: map[string]*state.Instance{"n1": {State: state.Online,
			Held: true, Generation: r.generation, Apps: map[string]*state.AppState{"app": {Trouble: state.TroubleFailed}}}}}}
		r.cluster.Show(&failed)
		r.after(within, "n1 start_loses_data")
		r.show()
		for range 60 {
			r.after(time.Second, "n1 start_loses_data")
		}
		r.cluster.Show(&failed)
		r.change(func() { n1.dead = true })
		r.after(within)
	})
}

// chooses makes a node's file, and so its assistant, choose other data.
func (m *machine) chooses(name string) {
	line := "data: dbfilename: " + redisConf + ": " + name
	m.change(func() { m.says[drift.Settings], m.says[drift.Data] = line, line })
	m.write(redisConf, durableRedis+"dbfilename "+name)
}

// A database runs well with the wrong data, so it does not matter for how long the files have differed.
func TestOtherDataWarnsOnBothNodes(t *testing.T) {
	inRig(t, func(r *rig) {
		withRedis(r)
		r.nodes["n2"].chooses("z.rdb")
		r.first = []string{"n2 not_reviewed", "n2 standby_differs"}
	}, func(r *rig, _, _ *machine) {
		r.runOn("n2")
		r.after(10*time.Minute, "n1 not_reviewed", "n1 standby_differs")
	})
}

func TestWaiverOfOtherDataIsForThoseValues(t *testing.T) {
	inRig(t, withRedis, func(r *rig, _, n2 *machine) {
		r.definition.Waivers = []cluster.Waiver{{Name: "file", Check: verify.CheckLikeHolder, Object: redisConf}}
		r.show()
		n2.chooses("z.rdb")
		r.after(within, "n2 standby_differs")
		r.waiveOffered("n2", verify.CheckLikeHolder)
		r.after(within)
		n2.chooses("y.rdb")
		r.after(within, "n2 standby_differs")
	})
}
