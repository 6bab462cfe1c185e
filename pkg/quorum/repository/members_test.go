package repository

import (
	"bytes"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/quorum/repository/repositorytest"
)

// rebuilt is a node that has a new certificate with the same name.
type rebuilt struct{ repositorytest.Authority }

func (r rebuilt) MemberCert() []byte { return []byte("new card of " + string(r.Authority)) }

func (r rebuilt) Open(sealed []byte) ([]byte, error) {
	if n := len(sealed) - keySize; n > 0 {
		if again, err := r.Seal(r.MemberCert(), sealed[n:]); err == nil && bytes.Equal(again, sealed) {
			return sealed[n:], nil
		}
	}
	return nil, errors.New("it is not sealed for the new card")
}

func openRebuilt(t *testing.T, d *repositorytest.Disk, dir, node string, role Role) (*Volume, error) {
	t.Helper()
	o := openOptions(t, d, dir, node, role)
	o.Dir, o.Authority = filepath.Join(dir, node+" rebuilt"), rebuilt{repositorytest.Authority(node)}
	v, err := Open(o)
	if err == nil {
		t.Cleanup(func() { v.Close() })
	}
	return v, err
}

// A node that returns with a new certificate gets a new place, and can open the volume, host the voter and inherit its
// records. The former identity is locked out, and its writes do not count against the new one.
func TestRebuiltNodeGetsNewPlace(t *testing.T) {
	unhurried(t)
	d, dir := memoryDisk(t, "a", "b"), t.TempDir()
	a := claim(t, openDisk(t, d, dir, "a", RoleVoter))
	if err := a.Append([]byte("one")); err != nil {
		t.Fatal(err)
	}
	former := openDisk(t, d, dir, "b", RoleVoter)
	if _, err := openRebuilt(t, d, dir, "b", RoleVoter); err == nil {
		t.Fatal("the rebuilt node opened the volume before it was sealed to it")
	}
	keeper := openDisk(t, d, dir, "a", RoleKeeper)
	again := Member{Name: "b", MemberCert: rebuilt{"b"}.MemberCert()}
	if err := keeper.Change(Change{Add: []Member{again}}); err == nil {
		t.Fatal("a member's card was exchanged in its place")
	}
	if err := keeper.Change(Change{Add: []Member{again}, Remove: []string{"b"}, Term: 3}); err != nil {
		t.Fatal(err)
	}
	if got := keeper.head.Load().member("b").Index; got == former.index {
		t.Fatalf("the rebuilt node writes in the place of the former one, %d", got)
	}
	if err := a.HandOver("b"); err != nil {
		t.Fatal(err)
	}
	v, err := openRebuilt(t, d, dir, "b", RoleVoter)
	if err != nil {
		t.Fatal(err)
	}
	b := claim(t, v)
	wantRecords(t, b, "one")
	if err := b.Append([]byte("two")); err != nil {
		t.Fatal(err)
	}
	if _, err := former.Host(); err == nil {
		t.Fatal("the former node reads on")
	}
	// Rebuild it twice more. Places are reused, but not by the node that has just left them.
	if err := b.HandOver("a"); err != nil {
		t.Fatal(err)
	}
	a = claim(t, openVoterAgain(t, d, dir))
	wantRecords(t, a, "one", "two")
	for range 2 {
		before := keeper.head.Load().member("b").Index
		for _, who := range []Member{{Name: "b", MemberCert: repositorytest.Authority("b").MemberCert()}, again} {
			if err := keeper.Change(Change{Add: []Member{who}, Remove: []string{"b"}, Term: 3}); err != nil {
				t.Fatal(err)
			}
			if now := keeper.head.Load().member("b").Index; now == before {
				t.Fatalf("the place %d was given again at once", now)
			} else {
				before = now
			}
			if err := a.Append([]byte("more")); err != nil {
				t.Fatal(err)
			}
		}
	}
	v.Close()
	if v, err = openRebuilt(t, d, dir, "b", RoleVoter); err != nil {
		t.Fatal(err)
	}
	if _, err := v.Host(); err != nil {
		t.Fatal(err)
	}
}

// An nth is a node under its nth certificate of the same name.
type nth struct {
	repositorytest.Authority
	n byte
}

func (r nth) MemberCert() []byte { return append([]byte{r.n}, r.Authority.MemberCert()...) }

func (r nth) Open(sealed []byte) ([]byte, error) {
	if n := len(sealed) - keySize; n > 0 {
		if again, err := r.Seal(r.MemberCert(), sealed[n:]); err == nil && bytes.Equal(again, sealed) {
			return sealed[n:], nil
		}
	}
	return nil, errors.New("it is not sealed for this card")
}

// A node can be rebuilt any number of times while the other hosts the voter. Each rebuild creates a key, and the host
// is asked in time to rewrite its area, which retires the older keys. A host that does not comply shows why that is
// necessary.
func TestNodeCanBeRebuiltRepeatedly(t *testing.T) {
	unhurried(t)
	for _, obeys := range []bool{true, false} {
		d, dir := memoryDisk(t, "a", "b"), fastTemp(t)
		a := claim(t, openDisk(t, d, dir, "a", RoleVoter))
		keeper, agent := openDisk(t, d, dir, "a", RoleKeeper), openDisk(t, d, dir, "a", RoleAgent)
		var want [][]byte
		rewritten, failed := 0, error(nil)
		for i := range 40 {
			if failed = keeper.Change(Change{Add: []Member{{Name: "b", MemberCert: nth{"b", byte(i)}.MemberCert()}}, Remove: []string{"b"}, Term: 3}); failed != nil {
				t.Logf("rebuild %d: %v", i, failed)
				break
			}
			// Within headerLook, all users of the volume have the new key.
			for _, v := range []*Volume{a.v, agent} {
				if err := v.Refresh(); err != nil {
					t.Fatal(err)
				}
			}
			if err := agent.WriteBeat(Beat{}); err != nil {
				t.Fatal(err)
			}
			if err := a.v.writeHostBeat(hostBeat{ballot: a.limit, tail: a.tail}, uint64(1<<30+i)); err != nil {
				t.Fatal(err)
			}
			if free, size := a.Room(); free == 0 && size > 0 && obeys {
				if err := a.Compact(want); err != nil {
					t.Fatal(err)
				}
				if free, _ := a.Room(); free == 0 {
					t.Fatal("the area is to be written anew again at once")
				}
				rewritten++
			}
			want = append(want, []byte{byte(i)})
			if err := a.Append(want[i]); err != nil {
				t.Fatal(err)
			}
			if i%5 == 4 { // the rebuilt node can read everything
				o := openOptions(t, d, dir, "b", RoleVoter)
				o.Dir, o.Authority = filepath.Join(dir, "b", string(rune('a'+i))), nth{"b", byte(i)}
				v, err := Open(o)
				if err != nil {
					t.Fatalf("rebuild %d: %v", i, err)
				}
				if _, err := v.Host(); err != nil {
					t.Fatalf("rebuild %d: %v", i, err)
				}
				v.Close()
			}
		}
		if got, err := a.Records(); err != nil || !slices.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("%d records of %d, %v", len(got), len(want), err)
		}
		if obeys && (failed != nil || rewritten == 0 || rewritten > 40) || !obeys && !errors.Is(failed, ErrKeyInUse) {
			t.Errorf("it obeys %v: written anew %d times in 40 rebuilds, %v", obeys, rewritten, failed)
		}
		t.Logf("it obeys %v: written anew %d times", obeys, rewritten)
	}
}

// openVoterAgain opens the volume as a new process of node a.
func openVoterAgain(t *testing.T, d *repositorytest.Disk, dir string) *Volume {
	t.Helper()
	o := openOptions(t, d, dir, "a", RoleVoter)
	o.Dir = filepath.Join(dir, "a, later")
	v, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { v.Close() })
	return v
}

// When a deposed leader's change lands late, in either order, the newer leader's change is in force for all nodes. No
// block becomes unreadable because both leaders created a key.
func TestDeposedLeaderChangeNeverTakesEffect(t *testing.T) {
	unhurried(t)
	for _, first := range []string{"deposed first", "deposed last"} {
		t.Run(first, func(t *testing.T) {
			d, dir := memoryDisk(t, "a", "b", "c"), t.TempDir()
			o := openOptions(t, d, dir, "a", RoleKeeper)
			h := d.Open()
			hold, held := make(chan struct{}), make(chan struct{})
			var once sync.Once
			var l layout
			h.Before = func(write bool, off int64, _ int) error {
				if write && l.blocks > 0 && off >= l.header(0, 0)*BlockSize && off < l.areas()*BlockSize {
					once.Do(func() { close(held) })
					<-hold
				}
				return nil
			}
			o.Device = h
			old, err := Open(o)
			if err != nil {
				t.Fatal(err)
			}
			l = old.layout
			ended := make(chan error, 1)
			go func() { ended <- old.Change(Change{NewKey: true, Term: 5}) }()
			<-held
			c := openDisk(t, d, dir, "c", RoleAgent)
			newer := openDisk(t, d, dir, "b", RoleKeeper)
			land := func() {
				close(hold)
				if err := <-ended; first == "deposed last" && !errors.Is(err, ErrNewerTerm) {
					t.Errorf("the deposed leader was told: %v", err)
				}
			}
			if first == "deposed first" {
				land()
				if err := c.Refresh(); err != nil {
					t.Fatal(err)
				}
				if err := c.WriteBeat(Beat{Boot: "under the deposed leader's key"}); err != nil {
					t.Fatal(err)
				}
			}
			if err := newer.Change(Change{NewKey: true, Term: 6}); err != nil {
				t.Fatal(err)
			}
			if first == "deposed last" {
				if err := c.Refresh(); err != nil {
					t.Fatal(err)
				}
				if err := c.WriteBeat(Beat{Boot: "under the newer leader's key"}); err != nil {
					t.Fatal(err)
				}
				land()
			}
			if err := old.Change(Change{NewKey: true, Term: 5}); !errors.Is(err, ErrNewerTerm) {
				t.Errorf("another change of the deposed leader: %v", err)
			}
			for _, node := range []string{"a", "b", "c"} {
				v := openDisk(t, d, filepath.Join(dir, "later"), node, RoleAgent)
				if got := v.head.Load(); got.Writer != "b" || got.Generation>>termShift != 6 {
					t.Errorf("node %s uses the header of %s, generation %#x", node, got.Writer, got.Generation)
				}
				beats, err := v.ReadBeats()
				if err != nil {
					t.Fatal(err)
				}
				for _, s := range beats {
					if s.Node == "c" && (s.Err != nil || s.Beat.Boot == "") {
						t.Errorf("node %s cannot read c's heartbeat: %v", node, s.Err)
					}
				}
			}
		})
	}
}

// Terms leap with each era, and go back when the nodes are restored and the volume is not.
func TestHeaderTakesTheTermsOfAnyEra(t *testing.T) {
	unhurried(t)
	v := openDisk(t, memoryDisk(t, "a", "b"), t.TempDir(), "a", RoleKeeper)
	for _, term := range []uint64{7, 9_000_000_000, 30_000, 2_000_000_000_000, 900_000_000_000_000, 8_000_000_000} {
		for _, step := range []struct {
			term uint64
			want error
		}{{term, nil}, {term + 2, nil}, {term + 2, nil}, {term + 1, ErrNewerTerm}} {
			if err := v.Change(Change{NewKey: step.want != nil, Term: step.term}); !errors.Is(err, step.want) {
				t.Errorf("term %d: %v, want %v", step.term, err, step.want)
			}
		}
	}
}

// If a header lands and is used between another leader's read and write, that leader adopts its key.
func TestConcurrentlyUsedKeyIsKept(t *testing.T) {
	unhurried(t)
	d, dir := memoryDisk(t, "a", "b", "c"), t.TempDir()
	late := openDisk(t, d, dir, "a", RoleKeeper)
	c := openDisk(t, d, dir, "c", RoleAgent)
	o := openOptions(t, d, dir, "b", RoleKeeper)
	h := d.Open()
	var l layout
	var once sync.Once
	h.Before = func(write bool, off int64, _ int) error {
		if write && l.blocks > 0 && off >= l.header(0, 0)*BlockSize && off < l.areas()*BlockSize {
			once.Do(func() { // right before b's header is written
				if err := late.Change(Change{NewKey: true, Term: 5}); err != nil {
					t.Error(err)
				}
				if err := c.Refresh(); err != nil {
					t.Error(err)
				}
				if err := c.WriteBeat(Beat{Boot: "x"}); err != nil {
					t.Error(err)
				}
			})
		}
		return nil
	}
	o.Device = h
	b, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	l = b.layout
	if err := b.Change(Change{NewKey: true, Term: 6}); err != nil {
		t.Fatal(err)
	}
	beats, err := b.ReadBeats()
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range beats {
		if s.Node == "c" && (s.Err != nil || !bytes.Equal([]byte(s.Beat.Boot), []byte("x"))) {
			t.Errorf("c's heartbeat: %+v %v", s.Beat, s.Err)
		}
	}
}

// The layout gives the voter the requested space, using as few slots as the members need, or reports how large the
// volume must be.
func TestLayoutFitsAvailableSpace(t *testing.T) {
	for _, c := range []struct {
		mib     int64
		members int
		room    int64
		nodes   int    // 0: refused
		says    string // expected error text
	}{
		{64, 2, 0, 8, ""},
		{64, 2, 1 << 20, 8, ""},
		{64, 2, 3 << 20, 4, ""}, // eight places would leave 1.9 MiB
		{64, 7, 3 << 20, 0, "are needed"},
		{64, 2, 6 << 20, 0, "(100 MiB) are needed"},
		{100, 2, 6 << 20, 4, ""},
		{512, 2, 6 << 20, 16, ""},
		{512, 32, 0, 32, ""},
		{10 << 10, 2, 20 << 20, 0, "but a volume can hold at most"},
	} {
		l, err := chooseLayout(c.mib<<20/BlockSize, c.members, c.room)
		switch {
		case c.nodes == 0 && (err == nil || !strings.Contains(err.Error(), c.says)):
			t.Errorf("%d MiB, %d members, %d bytes: %v", c.mib, c.members, c.room, err)
		case c.nodes != 0 && (err != nil || l.nodes != c.nodes || l.room() < c.room):
			t.Errorf("%d MiB, %d members, %d bytes: %d places with %d bytes each, %v", c.mib, c.members, c.room, l.nodes, l.room(), err)
		}
	}
	d := repositorytest.NewDisk(MinLabSize)
	o := FormatOptions{Device: d.Open(), Size: d.Size(), Cluster: testCluster, Node: "a", Members: members("a", "b"),
		Authority: repositorytest.Authority("a"), Lab: true, Room: 1 << 20}
	if _, err := Format(o); err == nil || !strings.Contains(err.Error(), "MiB) are needed") {
		t.Errorf("a volume that is too small: %v", err)
	}
	if !bytes.Equal(d.Bytes(0, MinLabSize), make8MiB()) {
		t.Error("a refused format wrote")
	}
}
