package backup

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// shelves is a stand-in for clworker with several stores. It has the digest of each store's image conf/n1/1, by the
// store's directory; "silent" stands for a store that does not answer.
type shelves struct {
	runner
	digests map[string]string
	used    *string // the store in which an order other than a list has succeeded
}

var firstImage = catalog.Ref{Job: "conf", Of: "n1", Number: 1}

func (s shelves) Run(_ context.Context, c executor.Command) executor.Outcome {
	var o order
	if err := json.Unmarshal(c.Stdin, &o); err != nil {
		return executor.Outcome{Err: err}
	}
	out := report{Done: true}
	switch digest := s.digests[o.Store]; {
	case digest == "silent":
		out.Error = "it does not answer"
	case o.Do == "list" && digest != "":
		out.Images = []catalog.Image{{Subject: firstImage.Subject, Number: 1, SHA256: digest}}
	case o.Image == "":
	case digest == "":
		out.Error, out.Missing = "there is no image", true
	default:
		*s.used = o.Store
	}
	text, err := json.Marshal(out)
	return executor.Outcome{Executed: true, Err: errors.Join(err, os.WriteFile(o.Report, text, 0o600))}
}

func TestImageIsFoundWhateverBecameOfItsJob(t *testing.T) {
	for name, c := range map[string]struct {
		job, named      string // the job's store now, if there is a job; STORE=
		old, new        string // what each store has
		made            string // the stores in which the ledger knows the image
		restore, delete string // the store that is used, or a part of the error
		warns           bool
	}{
		"another store":              {job: "new", old: "a", made: "/old", restore: "/old", delete: "/old"},
		"another store, no ledger":   {job: "new", old: "a", restore: "/old", delete: "/old"},
		"the new store is silent":    {job: "new", old: "a", new: "silent", restore: "/old", delete: "/old"},
		"no job":                     {new: "a", restore: "/new", delete: "/new"},
		"moved by hand":              {job: "new", new: "a", made: "/old", restore: "/new", delete: "/new"},
		"copied, old store silent":   {job: "new", old: "silent", new: "a", made: "/old", restore: "/new", delete: "does not answer"},
		"copied":                     {old: "a", new: "a", restore: "/old", delete: "STORE=old"},
		"namesakes":                  {job: "new", old: "a", new: "b", made: "/old /new", restore: "/new", warns: true, delete: "STORE=new"},
		"namesakes without a job":    {old: "a", new: "b", made: "/old /new", restore: "STORE=old", delete: "STORE=old"},
		"namesake in a silent store": {job: "new", old: "a", new: "silent", made: "/old /new", restore: "/old", warns: true, delete: "add STORE=old"},
		"named":                      {job: "new", named: "old", old: "a", new: "b", made: "/old /new", restore: "/old", delete: "/old"},
		"mistyped":                   {named: "olt", old: "a", restore: "there are: old, new", delete: "there are: old, new"},
		"nowhere":                    {job: "new", restore: "no image", delete: "no image"},
		"nowhere that answers":       {job: "new", old: "silent", restore: "could not be read: old", delete: "could not be read: old"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, d, used := newRig(t, "n1"), definition("n1"), ""
				d.Stores, d.Backups = []cluster.Store{{Name: "old", Directory: "/old"}, {Name: "new", Directory: "/new"}}, nil
				if c.job != "" {
					d.Backups = []cluster.Backup{{Name: "conf", Store: c.job, Files: []string{"/etc"}}}
				}
				b := r.nodes["n1"]
				synctest.Wait()
				b.needs.Runner = shelves{runner{r, "n1", "/tmp/"}, map[string]string{"/old": c.old, "/new": c.new}, &used}
				r.Found(d)
				for where := range strings.FieldsSeq(c.made) {
					b.remember(MadeFacts(where, "conf/n1", 1, ""))
				}
				expect := func(what, want string, err error) {
					if err == nil && used != want || err != nil && (used != "" || want[0] == '/' || !strings.Contains(err.Error(), want)) {
						t.Errorf("%s used %q (%v), want %q", what, used, err, want)
					}
					used = ""
				}
				out, err := b.restoreHere(t.Context(), api.RestoreImage{Image: firstImage.String(), To: "/to", Store: c.named})
				if expect("restore", c.restore, err); len(out.Warnings) > 0 != c.warns {
					t.Errorf("the warnings are %q", out.Warnings)
				}
				_, err = b.ChangeImage(t.Context(), api.Caller{}, api.ChangeImage{Image: firstImage.String(), Do: api.ImageDelete, Store: c.named})
				expect("delete", c.delete, err)
			})
		})
	}
}
