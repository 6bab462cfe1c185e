package define

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// leastVolume is the default size of a newly created volume file.
const leastVolume = 64 << 20

// FormatVolume formats a repository volume, first creating its file if there is none. Without a name it picks the first
// unformatted volume.
func FormatVolume(ctx context.Context, s *session.Session, t *grammar.Target) error {
	r := api.Request{ID: client.NewID(), Op: api.OpFormat}
	if v, ok := s.Take("OVERWRITE"); ok {
		switch {
		case strings.EqualFold(v, "yes"):
			r.Overwrite = true
		case !strings.EqualFold(v, "no"):
			return exit.Fail(exit.Incorrect, "OVERWRITE=%s: use yes or no", v)
		}
	}
	size, sized := s.Take("SIZE")
	if sized {
		n, ok := cspoc.ParseSize(size)
		if !ok || n < leastVolume {
			return exit.Fail(exit.Incorrect, "SIZE=%s: a volume needs at least 64M (M, G or T, of 1024 each)", console.Printable(size))
		}
		r.Create = n
	}
	short, cancel := s.Limited(ctx)
	defer cancel()
	d, _, err := s.Definition(short)
	if err != nil {
		return err
	}
	volume, err := unformatted(d, t.Name())
	if err != nil {
		return err
	}
	r.Repository = volume.Name
	question := fmt.Sprintf("This formats the device of repository %s (%s). All data on it is lost.", volume.Name, volume.Device)
	if !s.Client.OverNetwork() {
		question += describeContent(volume.Device)
	}
	if lacksFile(s, volume.Device) {
		r.Create = cmp.Or(r.Create, leastVolume)
		question = fmt.Sprintf("This creates the file %s with %d MiB and formats it as the repository volume %s.", volume.Device, r.Create>>20, volume.Name)
	}
	what := "format repository " + volume.Name
	if err := s.Sure(question, what); err != nil {
		return err
	}
	reply, err := session.Send(ctx, s, what, func(ctx context.Context) (api.Reply, error) { return s.Client.Do(ctx, r) })
	if err != nil {
		return err
	}
	done := reply.Sentence
	for i := range d.Repositories {
		if o := &d.Repositories[i]; o.UUID == "" && o.Name != volume.Name {
			done += fmt.Sprintf("\n%s is not formatted yet. To use it as a backup, run: clmgr format repository %s", o.Name, o.Name)
		}
	}
	began := time.Now()
	return s.Finish(ctx, what, reply, goal.Goal{
		Missing:      func(st *api.Status) []string { return goal.VoteMissing(st) },
		Done:         func(*api.Status) string { return done },
		WithoutLease: true,
		// The cluster does not plan the vote: a process starts for it, claims the volume and takes over the log. A
		// settled cluster therefore says nothing about the vote.
		Failed: func(st *api.Status) string {
			if time.Since(began) < goal.VoteComes {
				return ""
			}
			why := "the volume was formatted, but does not vote: " + strings.Join(goal.VoteMissing(st), "; ")
			if r := st.Cluster.Repository; r != nil {
				why += "; " + r.Sentence
				if r.Name != volume.Name && !r.Alive {
					why = "the volume was formatted, but the lost volume " + r.Name + " is still in use. To switch now: clmgr replace repository " + volume.Name
				}
			}
			return why
		},
	})
}

// unformatted finds the volume to format.
func unformatted(d *cluster.Definition, name string) (*cluster.Repository, error) {
	var names []string
	for i := range d.Repositories {
		r := &d.Repositories[i]
		if r.Name == name || r.Device == name || name == "" && r.UUID == "" {
			return r, nil
		}
		names = append(names, r.Name)
	}
	switch {
	case len(names) == 0:
		return nil, exit.Fail(exit.NotFound, "the cluster has no repository. Add one first: clmgr add repository /dev/disk/by-id/...")
	case name == "":
		return nil, exit.Fail(exit.Failed, "format repository: %s formatted already. To use another device: clmgr add repository PATH, clmgr format repository, clmgr replace repository",
			console.Join(names)+map[bool]string{true: " is", false: " are"}[len(names) == 1])
	}
	return nil, exit.Fail(exit.NotFound, "there is no repository %q%s; the repositories are: %s", name, cluster.DidYouMean(name, names), strings.Join(names, ", "))
}

// lacksFile reports whether the path names a file that does not exist on this node. Files are never created among the
// devices.
func lacksFile(s *session.Session, p string) bool {
	if s.Client.OverNetwork() || strings.HasPrefix(path.Clean(p), "/dev/") {
		return false
	}
	_, err := os.Stat(p)
	return errors.Is(err, fs.ErrNotExist)
}

// describeContent says what a disk holds, or returns "" if it is blank or unreadable. The daemon refuses only formats
// that it knows, because scripts format used disks.
func describeContent(device string) string {
	if file, err := os.Stat(device); err != nil || !file.Mode().IsRegular() && file.Mode()&fs.ModeDevice == 0 {
		return "" // opening a named pipe would block
	}
	c, _, err := ondisk.Read(device)
	if err != nil || c.Blank {
		return ""
	}
	return " It is not blank: it holds " + cmp.Or(c.Name, "unknown data") + "."
}
