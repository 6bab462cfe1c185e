package consensus

import (
	"errors"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// If the repository voter stood too, it would split the vote or lead a term of its own.
func TestRepositoryVoterLeavesElectionToNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDuo(t)
		defer d.close()
		lead, h := d.form2()
		d.end(h)
		d.host("c")
		for leader, round := "a", 0; round < 12; round++ {
			time.Sleep(3 * time.Second)
			_, err := lead.Confirm(d.timeout(time.Second)) // it admits those that have started, as any renewal would
			must(t, err)
			time.Sleep(300 * time.Millisecond)
			other, old := others(leader, "a", "b")[0], lead.Term
			d.stop(leader)
			if lead = d.nextLead(other, 5*time.Second); lead.Term != old+1 {
				t.Fatalf("round %d: the election took from term %d to %d", round, old, lead.Term)
			}
			d.start(leader)
			leader = other
		}
	})
}

func TestBystanderDoesNotCountItsPauses(t *testing.T) {
	const timeout = 500 * time.Millisecond
	for gap, want := range map[time.Duration]int{timeout: standAfter, 2 * timeout: standAfter / 2, 4 * time.Second: 2 * standAfter} {
		contact := time.Unix(1000, 0)
		b, timeouts := &bystander{}, 1
		for ; timeouts < 100 && !b.due(contact.Add(time.Duration(timeouts)*gap), contact, timeout); timeouts++ {
		}
		if timeouts != want {
			t.Errorf("with timeouts %v apart it stands after %d of them, want %d", gap, timeouts, want)
		}
	}
}

// survivor returns the lead of a, which has only the vote of the repository, and a function that holds that vote up until
// the channel is closed.
func survivor(d *duo, hosts bool) (*Lead, func(<-chan struct{})) {
	d.params, _ = lease.Choice{Tolerance: 20 * time.Second}.Params()
	tune := d.tune
	d.tune = func(cfg *Config) {
		tune(cfg)
		cfg.Costly, cfg.Hosts = func(id string) bool { return id == repo }, func(string) bool { return hosts }
	}
	lead, _ := d.form2()
	d.stop("b")
	time.Sleep(30 * time.Second)
	return lead, func(until <-chan struct{}) { d.volume.SetHook(func(string, string) { <-until }) }
}

func TestLeaderWaitsForVoterThatItHosts(t *testing.T) {
	for _, hosts := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			d := newDuo(t)
			defer d.close()
			lead, holdUp := survivor(d, hosts)
			over := make(chan struct{})
			holdUp(over)
			time.Sleep(900 * time.Millisecond)
			close(over)
			if leads := lead.Ctx.Err() == nil; leads != hosts {
				t.Errorf("it hosts the voter: %v; it still leads: %v", hosts, leads)
			}
		})
	}
}

// A machine that pauses again and again may not run for as long as raft waits before it stands.
func TestLeaderThatSteppedDownStandsAgainAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDuo(t)
		defer d.close()
		lead, holdUp := survivor(d, false)
		holdUp(lead.Ctx.Done())
		<-lead.Ctx.Done()
		d.nextLead("a", 100*time.Millisecond)
	})
}

func TestServerThatHoldsBackDoesNotStand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDuo(t)
		defer d.close()
		var holds atomic.Bool
		tune := d.tune
		d.tune = func(cfg *Config) { tune(cfg); cfg.HoldsBack = holds.Load }
		lead, holdUp := survivor(d, false)
		holds.Store(true)
		holdUp(lead.Ctx.Done())
		<-lead.Ctx.Done()
		time.Sleep(time.Second)
		if a := d.server("a").node.Stats(); a.Term != lead.Term {
			t.Errorf("it has stood in term %d", a.Term)
		}
		holds.Store(false)
		d.nextLead("a", 10*time.Second)
	})
}

func TestFormerLeaderDeposesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		c.form("a", "b", "c")
		c.lan.Isolate("a")
		s, lead := c.anyLead(10*time.Second, "b", "c")
		time.Sleep(5 * time.Second)
		c.lan.Heal()
		_ = c.server("a").node.Stand(voting.SteppedDown)
		time.Sleep(5 * time.Second)
		if lead.Ctx.Err() != nil {
			t.Errorf("%s has lost the lead", s.id)
		}
	})
}

// A vote takes longer than the election's timeout, so the first terms must fail.
func TestFailedElectionsGetMoreTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		c.params, _ = lease.Choice{Tolerance: time.Minute}.Params()
		var slow atomic.Bool
		c.tune = func(cfg *Config) {
			if cfg.ID == "c" {
				cfg.Witness = true
				cfg.BeforeStoreCall = func() {
					if slow.Load() {
						time.Sleep(600 * time.Millisecond) // a vote takes two writes
					}
				}
			}
		}
		c.form("a", "b", "c")
		time.Sleep(3300 * time.Millisecond)
		slow.Store(true)
		defer slow.Store(false)
		c.stop("a")
		c.nextLead("b", 30*time.Second)
		slow.Store(false)
		time.Sleep(5 * time.Second)
		if trip := c.server("b").node.cfg.RoundTrip("c"); trip != 0 {
			t.Errorf("the next election would still allow for %v", trip)
		}
	})
}

// A pausedConn is read by a process that stands still for a while. Go then reports the deadline, not the answer.
type pausedConn struct {
	net.Conn
	pause    time.Duration
	deadline time.Time
}

func (c *pausedConn) SetReadDeadline(t time.Time) error { c.deadline = t; return nil }

func (c *pausedConn) Read(b []byte) (int, error) {
	time.Sleep(c.pause)
	if c.pause = 0; !time.Now().Before(c.deadline) {
		return 0, os.ErrDeadlineExceeded
	}
	return len(b), nil
}

// An expiredConn has failed for good with a timeout, as TLS does after a handshake that took too long.
type expiredConn struct {
	net.Conn
	reads int
}

func (*expiredConn) SetReadDeadline(time.Time) error { return nil }

func (c *expiredConn) Read([]byte) (int, error) {
	if c.reads++; c.reads > 100 {
		return 0, net.ErrClosed
	}
	return 0, os.ErrDeadlineExceeded
}

func TestLastingTimeoutEndsStreamAtOnce(t *testing.T) {
	for _, deadline := range []time.Time{{}, time.Now().Add(time.Hour)} {
		c := &expiredConn{}
		s := &stream{Conn: c, of: &streams{overdue: func(string) bool { return false },
			allow: func(limit time.Duration, _ int, _ string) time.Duration { return limit }}}
		must(t, s.SetReadDeadline(deadline))
		if _, err := s.Read(make([]byte, 1)); err == nil || c.reads != 1 {
			t.Errorf("deadline %v: %d reads: %v", deadline, c.reads, err)
		}
	}
}

func TestOwnPauseDoesNotBreakStream(t *testing.T) {
	for pause, breaks := range map[time.Duration]bool{transportTimeout: true, 4 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			s := &stream{Conn: &pausedConn{pause: pause}, of: &streams{overdue: func(string) bool { return false },
				allow: func(limit time.Duration, _ int, _ string) time.Duration { return limit }}}
			must(t, s.SetReadDeadline(time.Now().Add(transportTimeout)))
			if _, err := s.Read(make([]byte, 1)); (err != nil) != breaks {
				t.Errorf("a deadline that is noticed after %v: %v", pause, err)
			}
		})
	}
}

// A snapshot takes no detour, so its stream must wait for TCP's repetitions. Other messages are better sent anew.
func TestOnlyASnapshotWaitsForRepetitions(t *testing.T) {
	for _, tc := range []struct {
		snapshot bool
		delay    time.Duration
		breaks   bool
	}{{false, 4 * time.Second, true}, {true, 4 * time.Second, false}, {true, 10 * time.Second, true}} {
		synctest.Test(t, func(t *testing.T) {
			c, steady := newCluster(t), func(uint64) bool { return true }
			a, err := c.config("a"), error(nil)
			a.RoundTrip = func(string) time.Duration { return 0 }
			from, to := newTransport(a, steady, unheld, nil), newTransport(c.config("b"), steady, unheld, nil)
			to.start()
			go func() {
				rpc := <-to.Consumer()
				time.Sleep(tc.delay)
				rpc.Respond(&raft.InstallSnapshotResponse{}, nil)
			}()
			if tc.snapshot {
				err = from.InstallSnapshot("b", "b", &raft.InstallSnapshotRequest{}, &raft.InstallSnapshotResponse{}, strings.NewReader(""))
			} else {
				err = from.send("b", "b", &raft.AppendEntriesRequest{PrevLogEntry: 1}, &raft.AppendEntriesResponse{})
			}
			if (err != nil) != tc.breaks {
				t.Errorf("%+v: %v", tc, err)
			}
			must(t, errors.Join(from.Close(), to.Close()))
			time.Sleep(time.Minute)
		})
	}
}

// A member that is cut off may open an era that nobody joins. After its return, the leader won each next term with the
// nearer voter, and lost it to that member's first answer.
func TestLeaderFollowsFarMemberIntoItsEra(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		old := c.form("a", "b", "c")
		c.lan.SetDistance("c", 10*time.Millisecond)
		time.Sleep(3 * time.Second)
		later := era.Next(old.Term, 1000)
		c.server("c").node.trans.raiseTerm(later)
		c.eventually(5*time.Second, "all follow one leader in a later era", func() bool {
			leader, term := c.server("a").node.Leader()
			followed, _ := c.server("c").node.Leader()
			return leader != "" && leader == followed && term > later
		})
		if _, err := old.Confirm(c.timeout(time.Second)); err == nil {
			t.Error("the old term is still confirmed")
		}
	})
}

// The repository voter is a new process after each move, and its new host must win the first election.
func TestVoteReachesServerThatHasRestarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		c.form("a", "b", "c")
		from := c.server("b").node
		for range 2 { // the first question leaves an idle stream
			must(t, from.trans.RequestPreVote("c", "c", &raft.RequestPreVoteRequest{RPCHeader: from.header()}, &raft.RequestPreVoteResponse{}))
			c.stop("c")
			c.start("c")
		}
	})
}
