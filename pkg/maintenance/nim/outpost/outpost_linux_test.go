package outpost

import (
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/nim"
)

// A site is an emulated master with its outpost.
type site struct {
	t             *testing.T
	dir           Dir
	root, address string
	before        func(executor.Command) // called before each command
}

func (s *site) Run(ctx context.Context, c executor.Command) executor.Outcome {
	if s.before != nil {
		s.before(c)
	}
	return fake.Runner{}.Run(ctx, c)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func refused(t *testing.T, err error, why string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), why) {
		t.Errorf("want %q, got %v", why, err)
	}
}

func newDir(t *testing.T) Dir { return Dir(filepath.Join(t.TempDir(), "outpost")) }

func newSite(t *testing.T, before func(executor.Command)) *site {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	s := &site{t, newDir(t), t.TempDir(), l.Addr().String(), before}
	state := fake.Example()
	for _, o := range state.Objects {
		if where := o.Get("location"); where != "" {
			o.Set("location", s.root+where)
		}
	}
	must(t, fake.Install(s.root, "/bin/sh", state)) // never run: the runner emulates them
	ended := make(chan error)
	o := nim.Options{Runner: s, CommandDir: s.root, Root: s.root, Pace: time.Millisecond}
	go func() { ended <- Serve(t.Context(), l, s.dir, o, slog.New(slog.DiscardHandler)) }()
	t.Cleanup(func() { must(t, <-ended) })
	return s
}

func (s *site) invite(p Peer, at time.Time) string {
	text, err := s.dir.Invite(p, s.address, at)
	must(s.t, err)
	return text
}

func (s *site) join(p Peer) *remote {
	l, err := newDir(s.t).Join(s.t.Context(), s.invite(p, time.Now()))
	must(s.t, err)
	return &remote{link: l}
}

func TestTokenWorksOnlyOnce(t *testing.T) {
	s := newSite(t, nil)
	text := s.invite(Peer{Name: "n1"}, time.Now())
	wrong, err := parseToken(text)
	must(t, err)
	elsewhere := wrong
	wrong.secret, elsewhere.address = "wrong", newSite(t, nil).address
	expired := s.invite(Peer{Name: "late"}, time.Now().Add(-2*TokenLife))
	for text, why := range map[string]string{wrong.text(): "does not know", expired: "does not know",
		elsewhere.text(): "nothing was sent", text[:len(text)-4]: "incomplete"} {
		_, err := newDir(t).Join(t.Context(), text)
		refused(t, err, why)
	}
	var joined atomic.Int32
	var all sync.WaitGroup
	for range 8 {
		dir := newDir(t)
		all.Go(func() {
			if _, err := dir.Join(t.Context(), text); err == nil {
				joined.Add(1)
			}
		})
	}
	if all.Wait(); joined.Load() != 1 {
		t.Errorf("%d have joined", joined.Load())
	}
}

func TestOnlyPeerKeyIsAccepted(t *testing.T) {
	s := newSite(t, nil)
	n1, n2 := s.join(Peer{Name: "n1"}), s.join(Peer{Name: "n2"})
	must(t, n1.do(t.Context(), "hello", nil))
	n2.link.Peer = "n1"
	refused(t, n2.do(t.Context(), "hello", nil), "does not know")
	must(t, s.dir.Remove("n1"))
	refused(t, n1.do(t.Context(), "hello", nil), "does not know")
	s.invite(Peer{Name: "n1"}, time.Now())
	refused(t, n1.do(t.Context(), "hello", nil), "does not know")
}

func TestUnauthorisedRequestsAreRefused(t *testing.T) {
	s := newSite(t, nil)
	own := s.root + "/export/nim/lpp_source"
	must(t, os.MkdirAll(own, 0o700))
	must(t, os.Symlink(s.root, own+"/link"))
	viewer := s.join(Peer{Name: "viewer", Directories: []string{s.root}})
	n1 := s.join(Peer{Name: "n1", Resources: true, Clients: []string{"aix01", "new"}, Directories: []string{own}})
	script := func(at string) nim.NewResource { return nim.NewResource{Name: "s", Type: "script", Location: at} }
	const lpp = "aix730202lpp"
	for _, c := range []struct {
		who       *remote
		operation string
		arguments any
		why       string
	}{
		{viewer, "add_resource", script(own), "RESOURCES=yes"},
		{viewer, "import", nim.Import{Name: "x", Images: []string{own}, Dir: own}, "RESOURCES=yes"},
		{viewer, "modify_resource", modification{Name: lpp}, "RESOURCES=yes"},
		{viewer, "delete_resource", lpp, "RESOURCES=yes"},
		{viewer, "delete_client", "aix01", "CLIENTS=aix01"},
		{viewer, "reset", "aix01", "CLIENTS=aix01"},
		{viewer, "install", nim.Installation{Client: "aix01", Source: lpp}, "CLIENTS=aix01"},
		{viewer, "update", nim.Update{Client: "aix01", Source: lpp}, "CLIENTS=aix01"},
		{n1, "command", "date", "no operation"},
		{n1, "update", map[string]string{"Colour": "red"}, "unknown field"},
		{n1, "objects", []string{"-l"}, "does not accept"},
		{n1, "add_client", newClient{Name: "new", Host: "aix02"}, "CLIENTS=aix01,new,aix02"},
		{n1, "add_resource", script(own + "2/file"), "DIRECTORIES="},
		{n1, "add_resource", script(own + "/link/file"), "DIRECTORIES="},
		{n1, "add_resource", script(own + "/../file"), "does not accept"},
		{n1, "add_resource", nim.NewResource{Name: "l", Type: "lpp_source", Location: own, Source: s.root},
			"DIRECTORIES="},
		{n1, "import", nim.Import{Name: "x", Images: []string{s.root + "/a.iso"}, Dir: own}, "DIRECTORIES="},
		{n1, "modify_resource", modification{lpp, nim.Change{Add: s.root}}, "DIRECTORIES="},
		{n1, "delete_resource", "aix01_sysb", "DIRECTORIES="},
		{n1, "install", nim.Installation{Client: "aix01", Image: "aix01_sysb"}, "DIRECTORIES="},
		{n1, "install", nim.Installation{Client: "aix01", Source: lpp}, "must not choose the disk"},
		{n1, "update", nim.Update{Client: "aix01", Source: lpp, Filesets: "a;b"}, "does not accept"},
	} {
		refused(t, c.who.do(t.Context(), c.operation, c.arguments), c.why)
	}
	must(t, fake.Change(s.root, func(s *fake.State) {
		if len(s.Calls) > 0 {
			t.Errorf("something was done: %q", s.Calls)
		}
	}))
}

func TestWorkContinuesAfterPeerDisconnects(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	goOn, defined := make(chan struct{}), make(chan struct{}, 1)
	var past atomic.Bool
	s := newSite(t, func(c executor.Command) {
		if past.Swap(false) {
			defined <- struct{}{}
		} else if filepath.Base(c.Path) == "nim" {
			interrupt()
			<-goOn
			past.Store(true)
		}
	})
	n1 := s.join(Peer{Name: "n1", Clients: []string{"new", "aix02"}})
	refused(t, n1.AddClient(ctx, "new", "aix02", ""), "may still be working")
	refused(t, n1.AddClient(t.Context(), "new", "aix02", ""), "changing another object")
	close(goOn)
	select {
	case <-defined:
	case <-time.After(time.Minute):
		t.Fatal("the outpost did not go on")
	}
	_, err := n1.Client(t.Context(), "new")
	must(t, err)
}
