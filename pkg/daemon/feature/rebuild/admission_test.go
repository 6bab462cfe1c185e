package rebuild

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
)

func (w *world) admit() {
	w.t.Helper()
	w.c.Commit(&state.Command{Proof: &state.Proof{Node: "n3", Incarnation: 1, Kind: state.ProofOperator, Sentence: "off"}})
	if _, err := w.n1.Admit(w.t.Context(), api.Caller{}, api.RebuildNode{Node: "n3", Code: rebuild.Code(rebuild.KeyOf(w.secret))}); err != nil {
		w.t.Fatal(err)
	}
}

func TestAdmissionEndsWithItsToken(t *testing.T) {
	for why, end := range map[string]func(*world){
		"expired": func(*world) { time.Sleep(tokenTTL + time.Second) },
		"withdrawn": func(w *world) {
			w.c.Commit(&state.Command{TokenAdd: &state.TokenAdd{Hash: rebuild.KeyOf(nil), Node: "n3", Sole: true}})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.ask("", nil)
			w.admit()
			w.ask(state.RebuildRestoring, w.secret)
			q := question{Node: "n3", Rescue: rebuild.KeyOf(w.secret), Secret: w.secret}
			image := whileAdmitted{w.n1, q, io.Discard}
			if _, err := image.Write(nil); err != nil {
				t.Fatal(err)
			}
			end(w)
			if _, err := image.Write(nil); err == nil || !strings.Contains(err.Error(), why) {
				t.Errorf("%s: an image on its way: %v", why, err)
			}
			body, _ := json.Marshal(q)
			if err := w.n1.ServeImage(t.Context(), "", body, io.Discard); err == nil || !strings.Contains(err.Error(), why) {
				t.Errorf("%s: the image anew: %v", why, err)
			}
			if a := w.ask(state.RebuildRestored, w.secret); !strings.Contains(a.Error, why) {
				t.Errorf("%s: the next step: %+v", why, a)
			}
			if list, _ := w.n1.List(t.Context()); list.Rebuilds[0].Step != "failed" {
				t.Errorf("%s: %+v", why, list)
			}
		})
	}
}

func TestStrangersCannotBlockRescueOrLearnNodeNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		others := func() {
			for i := range 2 * maxWaiting {
				body, _ := json.Marshal(question{Node: []string{"n3", "n9"}[i%2], Rescue: rebuild.KeyOf([]byte{byte(i), byte(i >> 8)}), From: fmt.Sprint(i)})
				if a, err := w.n1.ServeRescue(t.Context(), fmt.Sprint("192.0.2.9:", i), body); err != nil || string(a) != "{}" {
					t.Fatalf("%s: %s %v", body, a, err)
				}
			}
		}
		others()
		w.ask("", nil)
		others()
		w.admit()
	})
}

func TestUnsignedImageNeedsConfirmation(t *testing.T) {
	image := func(name, store, signature string, year int) api.BackupImage {
		return api.BackupImage{Name: name, Store: store, State: "good", Files: 30000, Signature: signature, Signer: "ca",
			Begun: time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)}
	}
	unsigned, signed := image("system/n3/1", "vault", api.SignatureUnsigned, 2099), image("system/n3/8", "vault", api.SignatureVerified, 2027)
	namesake, stripped := image(unsigned.Name, "other", api.SignatureVerified, 2027), image(signed.Name, "vault", api.SignatureMissing, 2027)
	type images = []api.BackupImage
	for name, c := range map[string]struct {
		images            images
		ask               api.RebuildNode
		admitted, refusal string
	}{
		"it is the only one":              {images{unsigned}, api.RebuildNode{}, "", "add IMAGE=system/n3/1 UNSIGNED=yes"},
		"it is named":                     {images{unsigned, signed}, api.RebuildNode{Image: unsigned.Name}, "", "UNSIGNED=yes"},
		"another store has a signed one":  {images{unsigned, namesake}, api.RebuildNode{}, "", "UNSIGNED=yes"},
		"it claims to be the newest":      {images{unsigned, signed}, api.RebuildNode{}, signed.Name, ""},
		"the operator trusts it":          {images{unsigned, signed}, api.RebuildNode{Image: unsigned.Name, Unsigned: true}, unsigned.Name, ""},
		"its signature was taken from it": {images{stripped}, api.RebuildNode{Image: signed.Name, Unsigned: true}, "", "signature is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.mu.Lock()
				w.images = c.images
				w.mu.Unlock()
				w.c.Commit(&state.Command{Proof: &state.Proof{Node: "n3", Incarnation: 1, Kind: state.ProofOperator, Sentence: "off"}})
				w.ask("", nil)
				if c.ask.Node = "n3"; c.admitted != "" { // the refusal comes before the code is checked
					c.ask.Code = rebuild.Code(rebuild.KeyOf(w.secret))
				}
				done, err := w.n1.Admit(t.Context(), api.Caller{}, c.ask)
				if done.Image != c.admitted || !strings.Contains(fmt.Sprint(err), c.refusal) {
					t.Fatalf("%+v, %v", done, err)
				}
				facts := w.ledger.Facts()
				if _, err := facts.Trust("/backup", "system/n3", 8).Admit(seal.Mark{}); err == nil && c.admitted == signed.Name {
					t.Error("an unsigned image can take the place of the one that was admitted")
				}
			})
		})
	}
}
