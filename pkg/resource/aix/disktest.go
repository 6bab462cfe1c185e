package aix

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// Commands test the disks, because an ordinary open of a disk may reserve it, and so lock its holder out. lqueryvg reads a
// volume group's description from the disk. It is used where this node has the disk open anyway, or opens it without a
// reservation. Otherwise devrsrv asks the disk for its reservation, which a disk also tells a node that it locks out.
// File systems need no test of their own, because they are in a volume group.

var (
	_ executor.DiskTester = (*VolumeGroups)(nil)
	_ executor.DiskTester = (*RawDisks)(nil)
)

const (
	// relistAfter is how long the list of a resource's disks is used.
	relistAfter = time.Minute
	// leastSilence is how long a command must have had before its disk counts as silent.
	leastSilence = 500 * time.Millisecond
	pathsLimit   = 3 * time.Second
	// testEnds is how long a start waits for a test that is under way.
	testEnds = 3 * time.Second
)

// A testedDisk is a disk with the way in which a standby tests it.
type testedDisk struct {
	name     string
	readable bool // opening it takes no reservation
}

// A diskList holds the disks of a resource.
type diskList struct {
	disks []testedDisk
	at    time.Time
}

// TestDisks implements executor.DiskTester.
func (x *VolumeGroups) TestDisks(ctx context.Context, r executor.Resource, use executor.DiskUse) []executor.DiskTest {
	return x.sys.testDisks(ctx, r, use == executor.DiskInUse, func(ctx context.Context) (disks []testedDisk, err error) {
		own, err := x.ownDisks(ctx, r)
		for _, p := range own {
			policy := strings.Fields(x.sys.ask(ctx, r, "lsattr", "-El", p.disk, "-a", "reserve_policy").Output)
			disks = append(disks, testedDisk{p.disk, len(policy) > 1 && policy[0] == "reserve_policy" && policy[1] == "no_reserve"})
		}
		return disks, err
	})
}

// TestDisks implements executor.DiskTester.
func (x *RawDisks) TestDisks(ctx context.Context, r executor.Resource, _ executor.DiskUse) []executor.DiskTest {
	return x.sys.testDisks(ctx, r, false, func(ctx context.Context) ([]testedDisk, error) {
		p, err := x.find(ctx, r)
		if err != nil {
			return nil, err
		}
		if p == nil {
			return nil, x.notHere(r)
		}
		return []testedDisk{{name: p.disk}}, nil
	})
}

// disksOf returns a resource's disks. While they cannot be listed, the last list stands.
func (s *System) disksOf(ctx context.Context, r executor.Resource, list func(context.Context) ([]testedDisk, error)) ([]testedDisk, error) {
	key := executor.ScopeOf(r).String()
	known := func() diskList {
		v, _ := s.diskLists.Load(key)
		l, _ := v.(diskList)
		return l
	}
	if l := known(); len(l.disks) > 0 {
		if time.Since(l.at) < relistAfter {
			return l.disks, nil
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, leastSilence/5) // the list may as well be ready for the next test
		defer cancel()
	}
	err := s.tests.Do(ctx, "list "+key, func() error {
		disks, err := list(context.WithoutCancel(ctx))
		if err == nil {
			s.diskLists.Store(key, diskList{disks, time.Now()})
		}
		return err
	})
	if l := known(); len(l.disks) > 0 {
		return l.disks, nil
	}
	return nil, err
}

// holdTests keeps devrsrv from a resource's disks until release is called. With reserve_policy=single_path it opens a disk
// exclusively even with -e, which would make a varyon fail.
func (s *System) holdTests(ctx context.Context, r executor.Resource) (release func()) {
	ctx, cancel := context.WithTimeout(ctx, testEnds)
	defer cancel()
	v, _ := s.diskLists.Load(executor.ScopeOf(r).String())
	l, _ := v.(diskList)
	var releases []func()
	for _, d := range l.disks {
		if !d.readable {
			releases = append(releases, s.tests.Hold(ctx, d.name))
		}
	}
	return func() {
		for _, release := range releases {
			release()
		}
	}
}

// testDisks tests one disk after the other, because a volume group may have hundreds. It ends at the first silent one.
func (s *System) testDisks(ctx context.Context, r executor.Resource, open bool, list func(context.Context) ([]testedDisk, error)) (out []executor.DiskTest) {
	disks, err := s.disksOf(ctx, r, list)
	if err != nil {
		return []executor.DiskTest{{Disk: "of " + r.Name, Answer: executor.DiskAbsent, Why: err.Error()}}
	}
	for _, d := range disks {
		t := executor.DiskTest{Disk: d.name, Look: "lspath -l " + d.name}
		command := []string{"devrsrv", "-c", "query", "-e", "-l", d.name}
		if open || d.readable {
			command = []string{"lqueryvg", "-p", d.name, "-T"}
		}
		began := time.Now()
		err := s.tests.Do(ctx, d.name, func() error { // it has no time limit, so that the next test waits for the same command
			if o := s.run(context.WithoutCancel(ctx), step{r: r, op: "look", look: true, command: command[0], args: command[1:]}); o.Err != nil {
				return failed(o)
			}
			return nil
		})
		switch pending := errors.Is(err, syncs.ErrPending); {
		case err == nil:
			t.Answer = executor.DiskAnswers
		case errors.Is(err, syncs.ErrHeld):
			t.Why = "the disk is being opened"
		case pending && time.Since(began) >= leastSilence:
			t.Answer, t.Why = executor.DiskSilent, "a request does not return"
		case pending:
			t.Why = "the test ran out of time"
		default:
			t.Why = fmt.Sprintf("%s: %v", strings.Join(command, " "), err)
		}
		if out = append(out, t); ctx.Err() != nil && err != nil {
			break
		}
	}
	s.addPaths(ctx, r, out)
	return out
}

// addPaths completes the tests with the state of the paths. It has time of its own, because a silent disk leaves none.
func (s *System) addPaths(ctx context.Context, r executor.Resource, tests []executor.DiskTest) {
	paths := parsePaths(s.run(context.WithoutCancel(ctx), step{r: r, op: "look", timeout: pathsLimit, look: true, output: partitionsLimit,
		command: "lspath", args: []string{"-F", "status:name:parent:connection"}}).Output)
	for i := range tests {
		t := &tests[i]
		t.Paths, t.LostPaths = paths[t.Disk].all, paths[t.Disk].lost
		if t.Answer == executor.DiskUntested && t.Paths > 0 && t.LostPaths == t.Paths {
			t.Answer, t.Why = executor.DiskFails, "it has no working path"
		}
	}
}

// A pathCount counts the paths of a disk.
type pathCount struct{ all, lost int }

// parsePaths reads lspath's lines of status and name. Paths that an administrator has disabled or unconfigured do not
// count.
func parsePaths(text string) map[string]pathCount {
	out := map[string]pathCount{}
	for line := range strings.Lines(text) {
		f := strings.Split(line, ":")
		if len(f) < 3 {
			continue
		}
		c := out[f[1]]
		switch f[0] {
		case "Enabled":
			c.all++
		case "Failed", "Missing":
			c.all, c.lost = c.all+1, c.lost+1
		}
		out[f[1]] = c
	}
	return out
}
