package evidence

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// The same typo is copied to the start script of both nodes, so no comparison finds it.
func TestSyntaxErrorWarnsOnEachNode(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, n2 *machine) {
		n1.write("/opt/start", "#!/bin/sh\nif true; then\n")
		n2.write("/opt/start", "#!/bin/sh\nif true; then\n")
		r.after(35*time.Second, "n1 script_syntax", "n2 script_syntax")
		view := *n1.View() // a restart had the problem reported as solved
		view.Groups = map[string]*state.Group{"shop": {Name: "shop", Instances: map[string]*state.Instance{"n1": {State: state.Online,
			Held: true, Generation: r.generation, Apps: map[string]*state.AppState{"app": {Trouble: state.TroubleRestarting}}}}}}
		r.cluster.Show(&view)
		r.after(35*time.Second, "n1 script_syntax", "n2 script_syntax")
		r.show()
		n1.write("/opt/start", "#!/bin/sh\ntrue\n")
		n2.write("/opt/start", "#!/bin/sh\ntrue\n")
		r.after(20 * time.Second)
	})
}

// On AIX, the standby lacked the user of the application's processes, which ps shows.
func TestUsersAreReadFromCommandLines(t *testing.T) {
	e := &Evidence{needs: Needs{CommandLines: func(context.Context, int) ([]host.Process, error) {
		return []host.Process{{PID: 1, User: "0"}, {PID: 2, User: "205"}, {PID: 3, User: "205"}, {PID: 4, User: "300"}}, nil
	}}}
	a := &drift.Application{Processes: func() []int { return []int{2, 3} }}
	if _, users := e.commandsOf(t.Context(), a); !slices.Equal(users, []uint32{205}) {
		t.Error(users)
	}
}

// On AIX, a test instance on the standby had the application's port, and took the orders after a crash.
func TestSameServerOnStandbyIsFound(t *testing.T) {
	inRig(t, nil, func(r *rig, _, n2 *machine) {
		line := func(pid int, user, args string) host.Process {
			return host.Process{PID: pid, User: user, Args: strings.Fields(args)}
		}
		table := []host.Process{line(1, "7", "/usr/bin/perl /u01/ordersd -p 80"), line(2, "7", "sleep 60"), line(3, "7", "tail -f /u01/log")}
		e := &Evidence{Member: n2.Member, needs: Needs{CommandLines: func(context.Context, int) ([]host.Process, error) { return table, nil }}}
		a := drift.Application{Processes: func() []int { return []int{1, 2, 3} }}
		a.Commands, _ = e.commandsOf(r.t.Context(), &a)
		servers, _ := e.serversOf(&drift.Group{Applications: []drift.Application{a}})
		s, w := &standby{Evidence: e}, &watched{Servers: servers}
		if found := s.twins(r.t.Context(), w); len(found) != 1 || found[0].Subject != "process /u01/ordersd" {
			t.Errorf("the same processes: %v", found)
		}
		table = []host.Process{line(1, "8", "/usr/bin/perl /u01/ordersd -p 80"), line(2, "7", "/usr/bin/perl /u01/ordersd -p 81")}
		r.after(compareEvery)
		if found := s.twins(r.t.Context(), w); len(found) > 0 {
			t.Errorf("another user, and other arguments: %v", found)
		}
	})
}

// Each node ran a backup agent, and the group one more. The standby's raised a warning, and a move was refused.
func TestServerThatAlsoRunsBesideApplicationIsNoTwin(t *testing.T) {
	e := &Evidence{}
	e.holder.commands.list = []host.Process{{PID: 1, Args: []string{"/u01/ordersd"}}, {PID: 2, Args: []string{"/u01/dsmcad"}}, {PID: 3, Args: []string{"/u01/dsmcad"}}}
	a := drift.Application{Commands: []string{"/u01/ordersd"}, Processes: func() []int { return []int{1, 2} }}
	if list, shared := e.serversOf(&drift.Group{Applications: []drift.Application{a}}); len(list) != 1 || list[0].Program != "/u01/ordersd" || len(shared) != 1 {
		t.Error(list, shared)
	}
}

// The program was renamed on both nodes, and all was said to be well until the takeover failed.
func TestProgramThatIsGoneOnAllNodesIsReported(t *testing.T) {
	starts := func(r *rig, program string) {
		for _, m := range r.nodes {
			m.write("/opt/start", "#!/opt/shell\n"+program+"\n")
		}
	}
	inRig(t, func(r *rig) {
		starts(r, "/u01/v2/ordersd")
		r.nodes["n1"].running.Arguments = []string{"/u01/v1/ordersd"}
	}, func(r *rig, _, _ *machine) {
		starts(r, "/u01/v1/ordersd")
		r.after(time.Minute, "n1 program_gone", "n2 program_gone")
		starts(r, "/u01/v2/ordersd")
		r.after(time.Minute)
	})
}
