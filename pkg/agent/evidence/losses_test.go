package evidence

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/verify"
)

const redisConf, durableRedis = "/etc/shop/redis.conf", "appendonly yes\nappendfsync always\n"

func withRedis(r *rig) {
	r.definition.ApplicationControllers[0].StartArgs = []string{redisConf}
	withDisk(r)
	for _, m := range r.nodes {
		m.write(redisConf, durableRedis)
		m.running.Programs, m.running.Written = []string{"/usr/bin/redis-server"}, []string{"/data/main/appendonly.aof"}
	}
}

// Redis ran without its log, and a planned move loaded the old one. A waiver for the file must not hide that.
func TestLogTurnedOffWarns(t *testing.T) {
	inRig(t, withRedis, func(r *rig, n1, _ *machine) {
		r.definition.Waivers = []cluster.Waiver{{Name: "w", Check: verify.CheckOwnStorage, Object: redisConf}}
		r.show()
		r.change(func() { n1.running.Written = nil })
		r.after(within, "n1 start_loses_data")
		r.change(func() { n1.running.Written = []string{"/data/main/appendonly.aof"} })
		r.after(within)
	})
}

// A wrong monitor ended the warning, check advised a restart, and the database did not start again.
func TestWarningOfLossLastsAsLongAsTheApplication(t *testing.T) {
	inRig(t, withRedis, func(r *rig, n1, _ *machine) {
		r.change(func() { n1.running.Written = nil })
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

// A standby's Redis had no log. A run there ended the warning, and the move back lost its writes.
func TestWarningOfOtherDataOutlastsRun(t *testing.T) {
	inRig(t, withRedis, func(r *rig, _, n2 *machine) {
		n2.write(redisConf, "save \"\"\n")
		r.change(func() { n2.running.Written = nil })
		r.after(within, "n2 standby_differs")
		r.runOn("n2")
		r.after(10*time.Minute, "n1 standby_differs")
	})
}

// A setting that decides which data a start loads counts wherever it is given.
func TestOtherDataIsFoundInIncludesAndOptions(t *testing.T) {
	const unit = "/etc/shop/start.conf"
	for name, change := range map[string]func(m *machine){
		"an include": func(m *machine) {
			m.write("/srv/local.conf", "appenddirname b\ninclude "+redisConf+"\n")
			m.write(redisConf, durableRedis+"include /srv/*.conf\n")
		},
		"a new drop-in": func(m *machine) {
			m.write(unit, "[Service]\nExecStart=\nExecStart=/usr/bin/redis-server /etc/r --daemonize no --appenddirname c\n")
		},
		"a variable": func(m *machine) { m.write("/etc/shop/main", "OPTIONS=\"--dbfilename=z.rdb\"\n") },
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, withRedis, func(r *rig, _, n2 *machine) {
				change(n2)
				r.after(within, "n2 standby_differs")
			})
		})
	}
}

func TestWaiverOfOtherDataIsForThoseValues(t *testing.T) {
	inRig(t, withRedis, func(r *rig, _, n2 *machine) {
		n2.write(redisConf, durableRedis+"dbfilename z.rdb\n")
		r.after(within, "n2 standby_differs")
		n2.Evidence.mu.Lock()
		found := n2.facts[key{api.FactStandby, "shop"}].findings[0]
		n2.Evidence.mu.Unlock()
		r.definition.Waivers = []cluster.Waiver{{Name: "w", Check: found.check(), Object: found.marked()}}
		r.show()
		r.after(within)
		n2.write(redisConf, durableRedis+"dbfilename y.rdb\n")
		r.after(within, "n2 standby_differs")
	})
}
