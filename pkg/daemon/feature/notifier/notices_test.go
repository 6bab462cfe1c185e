package notifier

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// counter is a runner that counts the programs of each node.
type counter struct {
	runs map[string]int
	node string
}

func (counter) CheckScript(string) error { return nil }

func (c counter) Run(context.Context, executor.Command) executor.Outcome {
	c.runs[c.node]++
	return executor.Outcome{}
}

func TestNotificationsHaveNoOutputAndNoArguments(t *testing.T) {
	c, d := membertest.New(t, "n1"), membertest.Definition("n1")
	d.ApplicationControllers = []cluster.ApplicationController{{Name: "db", StartScript: "/start", StartArgs: []string{"Lion-4711"}, StopScript: "/stop"}}
	n := New(c.Member("n1"), Needs{Status: unknown, ClusterID: "c", StateDir: t.TempDir(), Metrics: metrics.New("0"), Runner: counter{}})
	c.Found(d)
	last := n.View().LastEvent()
	c.Commit(&state.Command{Note: &state.Note{Event: state.EventNotify, Sentence: `/start Lion-4711 has failed: exit status 1: "Tiger-0815"`}})
	got := n.History(last).Events[0].Sentence
	if strings.Contains(got, "Lion") || strings.Contains(got, "Tiger") || !strings.Contains(got, "has failed: exit status 1") {
		t.Errorf("it would send: %s", got)
	}
}

func TestOnlyLeaderSendsAndFollowerKeepsCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1", "n2")
		d := membertest.Definition("n1", "n2")
		d.Methods = []cluster.Method{{Name: "tell", Type: cluster.MethodNotify, File: "/tell", Events: []string{string(state.EventNotify)}, Timeout: time.Second}}
		told := map[string]int{}
		nodes := map[string]*Notices{}
		for _, name := range []string{"n1", "n2"} {
			n := New(c.Member(name), Needs{Status: unknown, ClusterID: "c", StateDir: t.TempDir(), Metrics: metrics.New("0"),
				Runner: counter{told, name}})
			n.Start()
			nodes[name] = n
		}
		c.Found(d)
		time.Sleep(time.Minute) // events from before the first pass are not sent
		c.Commit(&state.Command{Note: &state.Note{Event: state.EventNotify, Node: "n2", Sentence: "look at this"}})
		time.Sleep(time.Minute)
		synctest.Wait()
		if told["n1"] != 1 || told["n2"] != 0 {
			t.Errorf("told: %v", told)
		}
		list, err := nodes["n2"].List(t.Context())
		if err != nil || list.Node != "n1" || list.Copy || len(list.Methods) != 1 || list.Methods[0].Delivered != 1 {
			t.Errorf("n2 shows %+v %v", list, err)
		}
		c.Cut("n1", true)
		if list, err = nodes["n2"].List(t.Context()); err != nil || list.Node != "n2" || !list.Copy || len(list.Methods) != 1 || list.Methods[0].Delivered != 1 {
			t.Errorf("without n1, n2 shows %+v %v", list, err)
		}
		if _, err := nodes["n1"].Test(t.Context(), api.Caller{}, api.Request{Method: "other"}); err == nil || !strings.Contains(err.Error(), "other") {
			t.Errorf("a test of an unknown method: %v", err)
		}
	})
}

// unknown is a status that gives no alarm its all-clear.
func unknown() api.Status { return api.Status{Severity: api.SeverityUnknown} }
