package evidence

import (
	"context"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
)

const within = 45 * time.Second

func (m *machine) fact(kind api.FactKind) api.Fact {
	m.t.Helper()
	facts := m.Facts()
	i := slices.IndexFunc(facts, func(f api.Fact) bool { return f.Kind == kind })
	if i < 0 {
		m.t.Fatalf("%s has no fact %s: %+v", m.name, kind, facts)
	}
	return facts[i]
}

func TestHealthyGroupHasYoungFacts(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, n2 *machine) {
		r.quietFor(5 * time.Minute)
		for want, f := range map[string]api.Fact{"listens on port 80": n1.fact(api.FactAnswers), "compared 2 files (1 by content) with n1": n2.fact(api.FactStandby),
			"reaches port 80 at 192.0.2.100; its own firewall admits n1 to port 80": n2.fact(api.FactReachable)} {
			if f.Text != want || f.State != api.FactHolds || f.AgeSeconds > 30 {
				t.Errorf("want %q, got %+v", want, f)
			}
		}
	})
}

func TestChangeOfOneNodeAfterTheOtherIsNoAlarm(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, n2 *machine) {
		n1.write("/etc/shop/main", "port 8080")
		r.quietFor(12 * time.Second)
		n2.write("/etc/shop/main", "port 8080")
		r.quietFor(time.Minute)
	})
}

func TestUpgradeAcceptsWhatDiffersThen(t *testing.T) {
	inRig(t, func(r *rig) {
		r.nodes["n1"].write("/etc/shop/old", "for years")
		if err := os.WriteFile(r.nodes["n2"].dir+"/older", nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}, func(r *rig, n1, n2 *machine) {
		r.quietFor(time.Minute)
		if got := n2.Findings(); len(got) != 1 || !got[0].Accepted || got[0].Object != "/etc/shop/old" {
			t.Errorf("a verification lists %+v", got)
		}
		n1.write("/etc/shop/new", "today")
		r.after(within, "n2 config_differs")
	})
}

func TestWaiverAcceptsOnlyItsFile(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, _ *machine) {
		r.definition.Waivers = []cluster.Waiver{{Name: "w", Check: verify.CheckLikeHolder, Object: "/etc/shop/id"}}
		r.show()
		n1.write("/etc/shop/id", "1")
		r.quietFor(time.Minute)
		n1.write("/etc/shop/other", "1")
		r.after(within, "n2 config_differs")
	})
}

func TestHungApplication(t *testing.T) {
	conn := func(port uint16) []tcpconn.Conn {
		return []tcpconn.Conn{tcpconn.New(netip.MustParseAddrPort(service+":80"), netip.AddrPortFrom(netip.MustParseAddr("192.0.2.9"), port))}
	}
	inRig(t, nil, func(r *rig, n1, _ *machine) {
		for port := range uint16(60) { // a busy one always has a queue
			r.change(func() { n1.waiting = conn(port) })
			r.quietFor(2 * time.Second)
		}
		r.after(within, "n1 service_silent critical")
		r.change(func() { n1.waiting = nil })
		r.after(10 * time.Second)
		r.change(func() { n1.stopped = true }) // without any client
		r.after(within, "n1 service_silent critical")
	})
}

func TestClosedPorts(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, _ *machine) {
		r.change(func() { n1.ports = []uint16{80, 4444, 40000} })
		r.quietFor(time.Minute)
		r.change(func() { n1.ports = []uint16{80, 443} }) // the others came and went
		r.quietFor(3 * time.Minute)
		// The files were written after the bubble's time, which would explain a closed port.
		if err := os.RemoveAll(n1.root + "/etc"); err != nil {
			t.Fatal(err)
		}
		r.change(func() { n1.ports = []uint16{80} })
		r.after(within, "n1 port_closed")
		n1.Clear(r.t.Context(), []string{"shop"})
		r.after(10 * time.Second)
		r.change(func() { n1.ports = nil })
		r.after(within, "n1 port_closed critical")
	})
}

func TestPortsOfReleasedGroupAreNotMissed(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, _ *machine) {
		r.quietFor(3 * time.Minute)
		r.change(func() { n1.ports, n1.released = nil, true })
		r.quietFor(within)
		r.change(func() { n1.ports, n1.released = []uint16{80}, false })
		r.quietFor(3 * time.Minute)
		r.change(func() { n1.ports = nil })
		r.after(within, "n1 port_closed critical")
	})
}

func TestApplicationWithoutMonitorDies(t *testing.T) {
	inRig(t, func(r *rig) { r.nodes["n1"].ports = []uint16{80, 443} }, func(r *rig, n1, _ *machine) {
		r.change(func() { n1.ports, n1.dead = nil, true })
		r.after(within, "n1 port_closed critical")
		r.change(func() { n1.ports, n1.dead = []uint16{8080}, false }) // a restart by hand
		r.after(10 * time.Second)
	})
}

func TestPortThatWasConfiguredAwayIsForgotten(t *testing.T) {
	inRig(t, func(r *rig) { r.nodes["n1"].ports = []uint16{80, 443} }, func(r *rig, n1, n2 *machine) {
		n1.write("/etc/shop/main", "only port 80")
		n2.write("/etc/shop/main", "only port 80")
		r.change(func() { n1.ports = []uint16{80} })
		r.quietFor(time.Minute)
	})
}

func TestFirewalls(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, n2 *machine) {
		for _, answer := range []tcpconn.Answer{tcpconn.Silent, tcpconn.Closed} {
			r.change(func() { n2.firewall[80] = answer })
			r.after(within, "n2 port_blocked")
			r.change(func() { clear(n2.firewall) })
			r.after(5 * time.Second)
		}
		r.change(func() { n1.firewall[80], n2.firewall[80] = tcpconn.Silent, tcpconn.Silent })
		r.after(within, "n2 service_unreachable critical")
		r.change(func() {
			if n2.doubts != 1 {
				t.Errorf("the holder was asked %d times to look for another machine with its address", n2.doubts)
			}
		})
		n1.Clear(r.t.Context(), []string{"shop"}) // members are locked out on purpose
		r.after(10 * time.Second)
		r.quietFor(time.Minute)
		if f := n2.fact(api.FactReachable); f.State != api.FactUnknown || len(f.Unchecked) != 2 {
			t.Errorf("%+v", f)
		}
	})
}

// standInRules stand in for a node's nftables, and drop what its stand-in firewall does.
type standInRules struct{ *machine }

func (m standInRules) Of(port uint16, _, _ []netip.Addr) (t drift.Treatment) {
	m.change(func() { t.Drops = m.firewall[port] != "" })
	return t
}

// The standby's firewall closes the port, and the group goes there all the same.
func TestClosedPortIsStillShownAfterATakeover(t *testing.T) {
	inRig(t, func(r *rig) { r.nodes["n1"].hasRules, r.nodes["n2"].hasRules = true, true }, func(r *rig, _, n2 *machine) {
		r.change(func() { n2.firewall[80] = tcpconn.Silent })
		r.after(within, "n2 port_blocked")
		r.runOn("n2")
		r.after(5*time.Second, "n2 port_shut critical")
		r.after(10*time.Minute, "n2 port_shut critical")
		r.change(func() { clear(n2.firewall) })
		r.after(10 * time.Second)
	})
}

func TestProbesCanBeTurnedOff(t *testing.T) {
	inRig(t, func(r *rig) { r.definition.Settings.NoPortProbes = true; r.show() }, func(r *rig, n1, n2 *machine) {
		r.quietFor(time.Minute)
		r.change(func() {
			if n1.knocks+n2.knocks > 0 {
				t.Error("a SYN was sent")
			}
		})
	})
}

func TestPortIsTakenOnStandby(t *testing.T) {
	inRig(t, nil, func(r *rig, _, n2 *machine) {
		r.change(func() { n2.foreign = []uint16{22} })
		r.quietFor(time.Minute)
		r.change(func() { n2.foreign = []uint16{22, 80} })
		r.after(within, "n2 standby_differs")
	})
}

func TestProcessOfConditionWasNotReloadedOnStandby(t *testing.T) {
	inRig(t, func(r *rig) {
		r.definition.Conditions = []cluster.Condition{{Name: "proxy", Processes: []string{"haproxy"}}}
		r.definition.ResourceGroups[0].Applications, r.definition.ResourceGroups[0].Conditions = nil, []string{"proxy"}
		r.nodes["n2"].foreign = []uint16{80}
		r.show()
	}, func(r *rig, n1, _ *machine) {
		r.change(func() { n1.ports = []uint16{80, 8001} })
		r.after(within, "n2 standby_differs")
	})
}

func TestDeadHolderOfManyGroupsIsWaitedForOnce(t *testing.T) {
	var dead atomic.Bool
	inRig(t, func(r *rig) {
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			r.definition.ResourceGroups = append(r.definition.ResourceGroups, cluster.ResourceGroup{Name: name, Nodes: []string{"n1", "n2"}})
		}
		r.show()
		r.cluster.Intercept = func(_, to, _ string, _ []byte, deliver func() ([]byte, error)) ([]byte, error) {
			if to == "n1" && dead.Load() {
				<-time.After(askLimit + time.Millisecond)
				return nil, context.DeadlineExceeded
			}
			return deliver()
		}
	}, func(r *rig, _, _ *machine) {
		dead.Store(true)
		r.after(10 * time.Second)
		r.runOn("n2")
		r.quietFor(2 * time.Minute)
	})
}

func TestOldEvidenceIsNotWell(t *testing.T) {
	inRig(t, nil, func(r *rig, _, n2 *machine) {
		hang := make(chan struct{})
		r.change(func() { n2.hang = hang })
		r.after(2*time.Minute, "n2 evidence_old")
		if f := n2.fact(api.FactStandby); f.AgeSeconds < 100 {
			t.Errorf("%+v", f)
		}
		close(hang)
		r.after(10 * time.Second)
	})
}

func TestApplicationListensOnlyOnLocalhost(t *testing.T) {
	inRig(t, func(r *rig) { r.nodes["n1"].hidden, r.nodes["n1"].datagrams = true, true }, func(r *rig, n1, _ *machine) {
		r.quietFor(time.Minute) // it may be the control port of a UDP service
		r.change(func() { n1.datagrams = false })
		r.after(within, "n1 port_closed")
		r.change(func() { n1.hidden = false })
		r.after(10 * time.Second)
	})
}

// The alarm about a hung database ended when the cluster began a stop that did not end.
func TestHangIsShownUntilTheServiceAnswersOrLeaves(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, _ *machine) {
		r.change(func() { n1.stopped = true })
		r.after(within, "n1 service_silent critical")
		for _, i := range []*state.Instance{{State: state.Online, Apps: map[string]*state.AppState{"app": {Trouble: state.TroubleRestarting}}},
			{State: state.Releasing}} {
			view := *n1.View()
			i.Held, i.Generation = true, r.generation
			view.Groups = map[string]*state.Group{"shop": {Name: "shop", Instances: map[string]*state.Instance{"n1": i}}}
			r.cluster.Show(&view)
			r.after(2*time.Minute, "n1 service_silent critical")
		}
		r.change(func() { n1.dead = true })
		r.after(10*time.Second, "n1 service_silent critical")
		if own := r.cluster.Member("n1"); !strings.Contains(own.Concerns.All(own.View())[0].Sentence(), "have ended since") {
			t.Error("the cause still names the processes that hung")
		}
		r.runOn("n2")
		r.after(10 * time.Second)
	})
}

// With the usual check of keepalived, nobody noticed that the standby's proxy lacked a port.
func TestServiceThatACommandNamesIsCompared(t *testing.T) {
	for line, compared := range map[string]bool{"/usr/bin/killall -0 haproxy": true, "/bin/systemctl is-active haproxy.service": true,
		"/etc/keepalived/check_haproxy.sh": true, "/usr/bin/python3 /opt/check.py": false} {
		inRig(t, func(r *rig) {
			words := strings.Fields(line)
			r.definition.Conditions = []cluster.Condition{{Name: "proxy", Script: words[0], Args: words[1:]}}
			r.definition.ResourceGroups[0].Applications, r.definition.ResourceGroups[0].Conditions = nil, []string{"proxy"}
			r.nodes["n2"].foreign = []uint16{80}
			r.show()
		}, func(r *rig, n1, n2 *machine) {
			r.change(func() { n1.ports = []uint16{80, 443} })
			if compared {
				r.after(within, "n2 standby_differs")
				r.change(func() { n2.dead = true }) // a notify script may stop it there
			}
			r.after(within)
		})
	}
}
