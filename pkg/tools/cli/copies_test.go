package cli

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// changeCopies edits rg1. The copies are cloned, because the server may still be sending the last status.
func (l *lab) changeCopies(edit func(st *api.Status, g *api.Group, on1, on2 *api.Copy)) {
	l.backend.Change(func(st *api.Status) {
		g := &st.Groups[0]
		c := api.Copies{Class: "application_controller", Resource: "app1", Synchronous: true, Version: 7, Primary: "node1",
			Nodes: []api.Copy{{Node: "node1", State: api.CopyCurrent}, {Node: "node2", State: api.CopyCurrent, Standby: api.StandbyRunning}}}
		if g.Copies != nil {
			c = *g.Copies
			c.Nodes = append([]api.Copy(nil), c.Nodes...)
		}
		g.Copies, g.Wanted = &c, api.GroupOnline
		edit(st, g, &c.Nodes[0], &c.Nodes[1])
	})
}

// onlyStaleLives returns a lab in which node1 is dead, after it has run rg1 without node2.
func onlyStaleLives(t *testing.T) *lab {
	l := newLab(t)
	l.changeCopies(func(st *api.Status, g *api.Group, on1, on2 *api.Copy) {
		left := time.Date(2026, 3, 1, 10, 2, 11, 0, time.UTC)
		st.Nodes[0].State, g.Instances[0].State, g.Copies.Until = api.NodeDead, api.GroupOffline, new(left.Add(3*time.Hour))
		on1.Standby, on2.State, on2.Since, on2.Ends = api.StandbyUnknown, api.CopyStale, &left, true
	})
	return l
}

func (o outcome) saysAbout(t *testing.T, what string, status int, words ...string) {
	t.Helper()
	for _, w := range words {
		if o.status != status || !strings.Contains(o.out+o.errors, w) {
			t.Errorf("%s: want status %d and %q, got %d:\n%s%s", what, status, w, o.status, o.out, o.errors)
		}
	}
}

func TestDataLossNeedsTypedName(t *testing.T) {
	l := onlyStaleLives(t)
	for _, c := range []struct {
		line, typed string
		status      int
		words       string
	}{
		{"confirm data_loss rg1", "", exit.Missing, "needs NODE="},
		{"-f confirm data_loss rg1 NODE=node2", "", exit.Missing, "use CONFIRM=node2"},
		{"-f confirm data_loss rg1 NODE=node2", "yes", exit.Failed, "nothing was done"},
		{"confirm data_loss rg1 NODE=node2 CONFIRM=node1", "", exit.Failed, "nothing was done"},
		{"confirm data_loss rg1 NODE=node2 CONFIRM=", "node2", exit.Failed, "nothing was done"},
		{"confirm data_loss rg1 NODE=node3 CONFIRM=node3", "", exit.Failed, "node3 has no copy"},
		{"confirm data_loss rg2 NODE=node2 CONFIRM=node2", "", exit.Failed, "no replicated data"},
		{"confirm data_loss rg1 NODE=node1 CONFIRM=node1", "", exit.OK, "nothing is given up"},
		{"--plan confirm data_loss rg1 NODE=node2 CONFIRM=node2", "", exit.OK, "ends at 2026-03-01T10:02:11Z. node1 went on without it until 2026-03-01T13:02:11Z"},
		{"--stage confirm data_loss rg1 NODE=node2 CONFIRM=node2", "", exit.Incorrect, "cannot be staged"},
	} {
		env := session.Env{Terminal: c.typed != "", Stdin: strings.NewReader(c.typed + "\n")}
		l.call(t.Context(), env, strings.Fields(c.line)...).saysAbout(t, c.line, c.status, c.words)
	}
	if sent := l.backend.Requests(); len(sent) > 0 {
		t.Fatalf("sent without the name: %+v", sent)
	}
	l.backend.OnDo = func(api.Caller, api.Request) (api.Reply, error) {
		l.changeCopies(func(_ *api.Status, g *api.Group, on1, on2 *api.Copy) {
			on1.State, on2.State, g.Instances[1].State = api.CopyKept, api.CopyCurrent, api.GroupOnline
		})
		return api.Reply{}, nil
	}
	l.call(t.Context(), session.Env{Terminal: true, Stdin: strings.NewReader("node2\n")}, "confirm", "data_loss", "rg1", "NODE=node2").
		saysAbout(t, "typed", exit.OK, "Type node2 to go on", "rg1 is ONLINE on node2")
	l.backend.OnDo = func(api.Caller, api.Request) (api.Reply, error) {
		l.changeCopies(func(_ *api.Status, _ *api.Group, on1, _ *api.Copy) { on1.State = api.CopyStale })
		return api.Reply{}, nil
	}
	l.run("-f", "discard", "copy", "rg1", "NODE=node1").saysAbout(t, "discard with -f", exit.Missing, "use CONFIRM=node1")
	l.run("discard", "copy", "rg1", "NODE=node2", "CONFIRM=node2").saysAbout(t, "discard the primary", exit.Failed, "is current")
	l.run("discard", "copy", "rg1", "NODE=node1", "CONFIRM=node1").saysAbout(t, "discard", exit.OK, "lost for good", "no longer kept")
	sent := l.backend.Requests()
	if len(sent) != 2 || sent[0].Op != api.OpConfirmLoss || sent[0].CopiesVersion != 7 || sent[1].Op != api.OpDiscardCopy || sent[1].Node != "node1" {
		t.Errorf("sent: %+v", sent)
	}
}

func TestNeedlessOrUnsafeDataLossIsRefused(t *testing.T) {
	for words, edit := range map[string]func(*api.Status, *api.Group, *api.Copy, *api.Copy){
		"no loss is needed":      func(st *api.Status, _ *api.Group, _, _ *api.Copy) { st.Nodes[0].State = api.NodeNormal },
		"may still run on node1": func(_ *api.Status, g *api.Group, _, _ *api.Copy) { g.Instances[0].State = api.Unknown },
		"rg1 is ONLINE on node1": func(_ *api.Status, g *api.Group, _, _ *api.Copy) { g.Instances[0].State = api.GroupOnline },
		"half copied":            func(_ *api.Status, _ *api.Group, _, on2 *api.Copy) { on2.Partial = true },
		"has never run":          func(_ *api.Status, g *api.Group, _, _ *api.Copy) { g.Copies.New = true },
		"has not heard a leader": func(st *api.Status, _ *api.Group, _, _ *api.Copy) { st.Cluster.AgeSeconds = new(60.0) },
	} {
		l := onlyStaleLives(t)
		l.changeCopies(edit)
		l.run("-f", "confirm", "data_loss", "rg1", "NODE=node2", "CONFIRM=node2").saysAbout(t, words, exit.Failed, words)
		if sent := l.backend.Requests(); len(sent) > 0 {
			t.Errorf("%s: sent %+v", words, sent)
		}
	}
}

// slowTypist lets something happen before the answer is typed.
type slowTypist struct {
	io.Reader
	meanwhile func()
}

func (s slowTypist) Read(p []byte) (int, error) {
	s.meanwhile()
	return s.Reader.Read(p)
}

func TestDataLossIsRefusedIfCopiesChangedDuringQuestion(t *testing.T) {
	for name, edit := range map[string]func(*api.Status, *api.Group, *api.Copy, *api.Copy){
		"another version": func(_ *api.Status, g *api.Group, _, _ *api.Copy) { g.Copies.Version = 8 },
		"node1 is back":   func(st *api.Status, _ *api.Group, _, _ *api.Copy) { st.Nodes[0].State = api.NodeOffline },
	} {
		l := onlyStaleLives(t)
		env := session.Env{Terminal: true, Stdin: slowTypist{strings.NewReader("node2\n"), func() { l.changeCopies(edit) }}}
		l.call(t.Context(), env, "confirm", "data_loss", "rg1", "NODE=node2").saysAbout(t, name, exit.Failed, "changed since the question")
		if sent := l.backend.Requests(); len(sent) > 0 {
			t.Errorf("%s: sent %+v", name, sent)
		}
	}
}

func TestWaitingCommandsSayThatGroupLacksData(t *testing.T) {
	l := onlyStaleLives(t)
	l.run("online", "resource_group", "rg1").saysAbout(t, "stale", exit.Failed, "only node1 has the newest data", "clmgr confirm data_loss rg1 NODE=node2")
	l.run("online", "node", "node2").saysAbout(t, "services", exit.OK, "rg1 is OFFLINE everywhere, because only node1 has the newest data")
	l.changeCopies(func(st *api.Status, g *api.Group, on1, on2 *api.Copy) {
		st.Nodes[0].State, g.Copies.New, on1.State, on2.State = api.NodeNormal, true, api.CopyNone, api.CopyNone
	})
	l.run("online", "resource_group", "rg1").saysAbout(t, "no source", exit.Failed, "clmgr online resource_group rg1 NODE=node1")
	l.backend.OnDo = func(api.Caller, api.Request) (api.Reply, error) {
		l.changeCopies(func(_ *api.Status, g *api.Group, on1, on2 *api.Copy) {
			g.Copies.New, on1.State, on2.State, g.Instances[0].State = false, api.CopyCurrent, api.CopyKept, api.GroupOnline
		})
		return api.Reply{}, nil
	}
	l.run("online", "resource_group", "rg1", "NODE=node1").saysAbout(t, "source", exit.OK, "the data on node1 is the source of rg1", "only node1 has a current copy")
}

func TestStandbyIsShownAndItsStopWarns(t *testing.T) {
	l := newLab(t)
	l.changeCopies(func(_ *api.Status, g *api.Group, _, _ *api.Copy) { g.Instances[1].Secondary = api.GroupOnline })
	for _, option := range []string{"-s", "-v", "-p", "-m", "-t", "-a", "rg1"} {
		l.call(t.Context(), session.Env{Name: "clRGinfo"}, option).saysAbout(t, option, exit.OK, "ONLINE SECONDARY")
	}
	l.run("-a", "STATE,COPIES", "query", "resource_group", "rg1").saysAbout(t, "query", exit.OK, `STATE="ONLINE"`, `COPIES="node1:current,node2:current"`)
	l.run("--no-wait", "offline", "node", "node2").saysAbout(t, "stop", exit.OK, "WARNING: only node1 will have a current copy of rg1")
	l.changeCopies(func(_ *api.Status, g *api.Group, _, _ *api.Copy) {
		g.Instances[0] = api.Instance{Node: "node1", State: api.GroupOffline, Secondary: api.GroupOnline}
	})
	l.run("-a", "STATE", "query", "resource_group", "rg1").saysAbout(t, "only standbys", exit.OK, `STATE="OFFLINE"`)
}
