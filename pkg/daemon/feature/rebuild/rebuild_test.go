package rebuild

import (
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature/backup"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// A world is a cluster in which n3 is dead. The other nodes answer its rescue system.
type world struct {
	t      *testing.T
	c      *membertest.Cluster
	n1     *Rebuilds
	secret []byte
	ledger *backup.SignatureLedger

	mu     sync.Mutex
	method string // the leader dies at the next call of this method
	after  bool   // after the call has done its work, but before the answer
	images []api.BackupImage
}

// ledgerOnly stands in for the backups, with one real ledger for all members.
type ledgerOnly struct {
	Backups
	w *world
}

func (l ledgerOnly) Made(_ context.Context, store string, r catalog.Ref, signer string) error {
	return l.w.ledger.Add(backup.MadeFacts(store, r.Subject.String(), r.Number, signer))
}

func (l ledgerOnly) Images(context.Context, api.ImagesQuery) (api.ImageList, error) {
	l.w.mu.Lock()
	defer l.w.mu.Unlock()
	return api.ImageList{Images: l.w.images}, nil
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, c: membertest.New(t, "n1", "n2", "n3", "n4"), secret: []byte(strings.Repeat("s", 32))}
	w.c.Intercept = func(_, to, method string, _ []byte, call func() ([]byte, error)) ([]byte, error) {
		w.mu.Lock()
		ends, after := method == w.method, w.after
		if ends {
			w.method = ""
		}
		w.mu.Unlock()
		if !ends {
			return call()
		}
		if after {
			if _, err := call(); err != nil {
				t.Error(err)
			}
		}
		w.c.Lead(map[string]string{"n2": "n4", "n4": "n2"}[to])
		return nil, errors.New("the connection is lost")
	}
	d := membertest.Definition("n1", "n2", "n3", "n4")
	d.Backups = []cluster.Backup{{Name: "system", Store: "vault"}, {Name: "conf", Store: "vault", Files: []string{"/etc"}}}
	d.Stores = []cluster.Store{{Name: "vault", Directory: "/backup"}, {Name: "other", Directory: "/other"}}
	w.c.Found(d)
	id, err := identity.NewCluster(filepath.Join(t.TempDir(), "identity"), "c", "n1")
	if err != nil {
		t.Fatal(err)
	}
	if w.ledger, err = backup.OpenSignatureLedger(filepath.Join(t.TempDir(), "ledger")); err != nil {
		t.Fatal(err)
	}
	day := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	w.images = []api.BackupImage{{Name: "system/n3/6", State: "good", Files: 12}, {Name: "gone/n3/1", State: "good", Files: 12},
		{Name: "system/n3/7", State: "good", Files: 30000, Begun: day}, {Name: "system/n3/8", State: "good", Files: 30000, Begun: day.Add(time.Hour)},
		{Name: "system/n3/9", State: "damaged", Begun: day.Add(2 * time.Hour)}, {Name: "conf/n3/1", State: "good", Files: 30000, Begun: day.Add(3 * time.Hour)},
		{Name: "system/n1/9", State: "good", Begun: day.Add(4 * time.Hour)}}
	for n := range w.images {
		i := &w.images[n]
		i.Store, i.Signature, i.Signer = "vault", api.SignatureVerified, "ca"
	}
	for _, name := range []string{"n1", "n2", "n4"} {
		r := New(w.c.Member(name), Needs{Identity: id, Port: "6191", Backups: ledgerOnly{w: w}})
		if name == "n1" {
			w.n1 = r
		}
	}
	w.c.Lead("n2")
	return w
}

func (w *world) end(method string, after bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.method, w.after = method, after
}

// ask retries until it gets an answer, as the rescue system does.
func (w *world) ask(step state.RebuildStep, secret []byte) answer {
	body, err := json.Marshal(question{Node: "n3", Rescue: rebuild.KeyOf(w.secret), Step: step, Secret: secret})
	if err != nil || !Asks(body) {
		w.t.Fatal("it is not taken for a question", err)
	}
	for range 20 {
		out, err := w.n1.ServeRescue(w.t.Context(), "", body)
		var a answer
		if err == nil && json.Unmarshal(out, &a) == nil {
			return a
		}
		time.Sleep(3 * time.Second)
	}
	w.t.Fatal("nobody answers")
	return answer{}
}

// The leader dies at each step of a rebuild, before doing the work or before answering. The next leader continues, and
// no step is taken twice.
func TestRebuildSurvivesLeaderLossAtEachStep(t *testing.T) {
	for name, after := range map[string]bool{"before its work": false, "before its answer": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.c.Commit(&state.Command{Proof: &state.Proof{Node: "n3", Incarnation: 1, Kind: state.ProofOperator, Sentence: "off"}})
				w.end(methodRescue, after)
				if a := w.ask("", nil); a.Step != "" || a.Error != "" {
					t.Fatalf("before anybody has typed the code: %+v", a)
				}
				var rescue sync.WaitGroup
				rescue.Go(func() {
					for w.ask("", nil).Step == "" {
						time.Sleep(3 * time.Second)
					}
				})
				w.end(methodAdmit, after)
				typed := strings.ToUpper(rebuild.FormatCode(rebuild.Code(rebuild.KeyOf(w.secret))))
				done, err := w.n1.Admit(t.Context(), api.Caller{User: "root"}, api.RebuildNode{Node: "n3", Code: typed})
				if err != nil || done.Step != "admitted" || done.Image != "system/n3/8" {
					t.Fatalf("%+v %v", done, err)
				}
				rescue.Wait()
				for _, step := range []state.RebuildStep{state.RebuildRestoring, state.RebuildRestored} {
					w.end(methodRescue, after)
					for range 2 {
						if a := w.ask(step, w.secret); a.Error != "" || a.Step != step {
							t.Fatalf("%s: %+v", step, a)
						}
					}
				}
				use := &state.Command{TokenUse: &state.TokenUse{Hash: rebuild.KeyOf(w.secret), Node: "n3"}}
				w.c.Commit(use)
				w.c.Commit(use) // the leader died before it could admit the node
				w.c.Commit(&state.Command{SetMember: &state.SetMember{Node: "n3", RaftID: "n3-2"}})
				w.c.Commit(&state.Command{NodeBoot: &state.NodeBoot{Node: "n3", BootID: "second", Replaces: 1, AllStopped: true, Format: state.Format}})
				list, err := w.n1.List(t.Context())
				if err != nil || len(list.Rebuilds) != 1 || list.Rebuilds[0].Step != "joined" {
					t.Errorf("%+v %v", list, err)
				}
				told := 0
				for _, e := range w.c.Member("n1").View().Events(0) {
					if e.Name == state.EventRebuild {
						told++
					}
				}
				if told != 3 {
					t.Errorf("%d steps are in the history: admitted, restored and joined make 3", told)
				}
			})
		})
	}
}

func TestInvalidAdmissionsAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		admit := func(want string, q api.RebuildNode) {
			t.Helper()
			before := w.c.Member("n1").View().Index
			if _, err := w.n1.Admit(t.Context(), api.Caller{}, q); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
			if w.c.Member("n1").View().Index != before {
				t.Errorf("%s: something was written", want)
			}
		}
		code := rebuild.Code(rebuild.KeyOf(w.secret))
		w.ask("", nil)
		before := w.c.Member("n1").View().Index
		if a := w.ask(state.RebuildRestoring, w.secret); !strings.Contains(a.Error, "does not know this rebuild") || w.c.Member("n1").View().Index != before {
			t.Errorf("a stranger with a secret of their own writes into the log: %+v", a)
		}
		admit("node n3 is up", api.RebuildNode{Node: "n3", Code: code})
		w.c.Commit(&state.Command{NodeLost: &state.NodeLost{Node: "n3", Incarnation: 1, Sentence: "silent"}})
		admit("clmgr confirm node_down n3", api.RebuildNode{Node: "n3", Code: code})
		w.c.Commit(&state.Command{Proof: &state.Proof{Node: "n3", Incarnation: 1, Kind: state.ProofOperator, Sentence: "off"}})
		admit("no node", api.RebuildNode{Node: "n9", Code: code})
		admit("CODE= is missing", api.RebuildNode{Node: "n3"})
		admit("no good image system/n3/9", api.RebuildNode{Node: "n3", Code: code, Image: "system/n3/9"})
		admit("no good image system/n1/9", api.RebuildNode{Node: "n3", Code: code, Image: "system/n1/9"})
		admit("does not read whole nodes", api.RebuildNode{Node: "n3", Code: code, Image: "conf/n3/1"})
		admit("not of a whole node", api.RebuildNode{Node: "n3", Code: code, Image: "system/n3/6"})
		admit("not of a whole node", api.RebuildNode{Node: "n3", Code: code, Image: "gone/n3/1"})
		w.ask("", nil)
		admit("shows the code 0000-0000", api.RebuildNode{Node: "n3", Code: "oooo-oooo"})
		time.Sleep(askedLimit)
		admit("shows the code", api.RebuildNode{Node: "n3", Code: code}) // its console is off by now
		w.ask("", nil)
		if _, err := w.n1.Admit(t.Context(), api.Caller{}, api.RebuildNode{Node: "n3", Code: code, Image: "system/n3/7"}); err != nil {
			t.Fatal(err)
		}
		if a := w.ask(state.RebuildRestoring, []byte("guessed")); !strings.Contains(a.Error, "secret") {
			t.Errorf("a step without the secret: %+v", a)
		}
		if err := w.n1.ServeImage(t.Context(), "", []byte(`{"node":"n3","rescue":"`+rebuild.KeyOf(w.secret)+`"}`), nil); err == nil || !strings.Contains(err.Error(), "no such rebuild") {
			t.Errorf("an image without the secret: %v", err)
		}
	})
}

func TestImageComesFromTheStoreThatHasIt(t *testing.T) {
	d := &cluster.Definition{Stores: []cluster.Store{{Name: "old"}, {Name: "new"}}, Backups: []cluster.Backup{{Name: "system", Store: "new"}}}
	list := api.ImageList{Images: []api.BackupImage{{Name: "system/n1/1", Store: "old"}, {Name: "gone/n1/1", Store: "old"},
		{Name: "system/n1/2", Store: "old"}, {Name: "system/n1/2", Store: "new"}}}
	for image, want := range map[string]string{"system/n1/1": "old", "gone/n1/1": "old", "system/n1/2": "new"} {
		if s, err := storeOf(d, image, &list); err != nil || s.Name != want {
			t.Errorf("%s: %+v, %v; want %s", image, s, err, want)
		}
	}
	list.Silent = map[string]string{"new": "it does not answer"}
	if s, err := storeOf(d, "system/n1/1", &list); err != nil || s.Name != "new" {
		t.Errorf("a store that may have the image was passed over: %+v, %v", s, err)
	}
}
