package feature

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// faulty is a feature that has every hook, and panics in one of them.
type faulty struct {
	name, panicsIn string
	openErr        error
	uses           string // another feature, whose Fits it calls in its own
	other          *Handle
}

func (f *faulty) visit(hook string) {
	if hook == f.panicsIn {
		panic("secret detail")
	}
}

func (f *faulty) Describe() Description { return Description{Name: f.name, Effect: "nothing works"} }

func (f *faulty) Open(env Env) (_ Instance, err error) {
	f.visit("Open")
	if f.uses != "" {
		f.other, err = env.Other(f.uses)
	}
	return f, errors.Join(err, f.openErr)
}

func (f *faulty) Connect(Links)             { f.visit("Connect") }
func (f *faulty) Start()                    { f.visit("Start") }
func (f *faulty) Claims(b []byte) bool      { f.visit("Claims"); return string(b) == "rescue" }
func (f *faulty) GuardStop([]string) string { f.visit("GuardStop"); return "" }
func (f *faulty) Reserved() string          { f.visit("Reserved"); return "n2" }

func (f *faulty) Fits(ctx context.Context, d *cluster.Definition, file string) error {
	f.visit("Fits")
	if f.other == nil {
		return nil
	}
	_, err := Use(ctx, f.other, func(ctx context.Context, c Checker) (bool, error) { return true, c.Fits(ctx, d, file) })
	return err
}

func (f *faulty) AdmitStart(context.Context, []string) (func(), string) {
	f.visit("AdmitStart")
	return func() { f.visit("done") }, ""
}

func (f *faulty) ServeRescue(context.Context, string, []byte) ([]byte, error) {
	f.visit("ServeRescue")
	return nil, nil
}

func (f *faulty) ServeImage(context.Context, string, []byte, io.Writer) error {
	f.visit("ServeImage")
	return nil
}

func (f *faulty) Waiting(*cluster.Definition) []metrics.Waiting {
	f.visit("Waiting")
	return nil
}

func start(t *testing.T, features ...Feature) *Set {
	c := membertest.New(t, "n1", "n2")
	c.Found(membertest.Definition("n1", "n2"))
	s := Open(features, Env{Member: c.Member("n1"), Node: &config.Node{}})
	s.Start(nil)
	return s
}

// reported lists the concerns of stopped features.
func (s *Set) reported() (text string) {
	for _, c := range s.member.Concerns.All(s.member.View()) {
		text += c.Code + ": " + c.Sentence() + "\n"
	}
	return text
}

func TestPanicInAnyHookIsReportedAndCoreGoesOn(t *testing.T) {
	for _, hook := range []string{"Open", "Connect", "Start", "Claims", "Fits", "AdmitStart", "done", "GuardStop",
		"ServeRescue", "ServeImage", "Waiting"} {
		t.Run(hook, func(t *testing.T) {
			s := start(t, &faulty{name: "toy", panicsIn: hook})
			for range 2 { // running, then stopped
				starts := 0
				_, err := s.GuardStart(t.Context(), []string{"n1"}, func() (api.Reply, error) { starts++; return api.Reply{}, nil })
				if err = errors.Join(err, s.Fits(t.Context(), nil, "")); err != nil || starts != 1 || s.GuardStop(nil) != "" {
					t.Errorf("the core was held up: %v, %d starts", err, starts)
				}
				if _, claimed, _ := s.ServeRescue(t.Context(), "", []byte("join")); claimed {
					t.Error("a join was not left to the core")
				}
				s.Waiting(nil)
				_, _, err = s.ServeRescue(t.Context(), "", []byte("rescue"))
				err = errors.Join(err, s.ServeImage(t.Context(), "", []byte("rescue"), io.Discard))
				if err == nil || strings.Contains(err.Error(), "secret") {
					t.Errorf("a stranger gets %v", err)
				}
			}
			const want = "feature_stopped: the toy feature has stopped on node n1, so nothing works: panic: secret detail\n"
			if got := s.reported(); got != want {
				t.Errorf("concerns: %q", got)
			}
		})
	}
}

func TestErrorWhileOpeningStopsFeature(t *testing.T) {
	s := start(t, &faulty{name: "toy", openErr: errors.New("disk full")}, &faulty{name: "other"})
	if got := s.reported(); !strings.Contains(got, "toy") || !strings.Contains(got, "disk full") || strings.Contains(got, "other") {
		t.Errorf("concerns: %q", got)
	}
}

func TestPanicStopsCalledFeatureAndNotItsCaller(t *testing.T) {
	s := start(t, &faulty{name: "callee", panicsIn: "Fits"}, &faulty{name: "caller", uses: "callee"})
	_, err := Use(t.Context(), s.handles[1], func(ctx context.Context, c Checker) (bool, error) { return true, c.Fits(ctx, nil, "") })
	if got := s.reported(); err == nil || !strings.Contains(got, "callee") || strings.Contains(got, "caller") {
		t.Errorf("%v, concerns: %q", err, got)
	}
}

func TestStoppedGuardRefusesOnlyItsReservedNode(t *testing.T) {
	s := start(t, &faulty{name: "toy", panicsIn: "Start"})
	for nodes, refused := range map[string]bool{"n1": false, "n2": true, "": true} {
		reply, err := s.GuardStart(t.Context(), strings.Fields(nodes), func() (api.Reply, error) { return api.Reply{}, nil })
		if err != nil || refused != (reply.Refused != "") {
			t.Errorf("nodes %q: %+v, %v", nodes, reply, err)
		}
	}
}
