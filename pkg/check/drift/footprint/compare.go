package footprint

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/pkgdb"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

// A package manager that is at work has files that it does not know yet, so it is asked again about those, ever less often.
const askAgainAfter, askAgainAtLeast = 10 * time.Second, 10 * time.Minute

// origin is what the package manager said of a file with that stamp.
type origin struct {
	stamp
	is                 pkgdb.Origin
	first, asked, used time.Time
}

// A comparison collects the differences from one description.
type comparison struct {
	*Look
	holder    string
	found     []drift.Difference
	unchecked []string
}

// Compare returns how this node differs from a holder, the worst first, and what it could not compare.
func (l *Look) Compare(ctx context.Context, d *drift.Description, holder string) (found []drift.Difference, unchecked []string) {
	c := &comparison{Look: l, holder: holder}
	for _, disk := range d.Disks {
		c.add(l.compareDisk(disk, holder))
	}
	for _, a := range d.Accounts {
		c.add(l.compareAccount(ctx, a, holder))
	}
	for _, image := range d.Images {
		c.add(c.compareImage(ctx, image))
	}
	for _, h := range d.Hosts {
		c.add(c.compareHost(ctx, h))
	}
	c.portNames(d)
	c.add(c.compareLocales(d.Locales))
	c.files(ctx, d)
	c.extras(d)
	slices.SortStableFunc(c.found, func(a, b drift.Difference) int { return cmp.Compare(b.Weight, a.Weight) })
	return c.found, c.unchecked
}

// add gives a difference its ID. That of release 4f6b9466 came from the sentence, unless two contents were compared.
func (c *comparison) add(d drift.Difference) {
	if d.Fault != "" {
		old := c.digest([]byte(d.Subject + "\x00" + cmp.Or(d.ID, d.Fault)))
		if d.ID = c.digest([]byte(d.Subject + "\x00" + cmp.Or(d.ID, d.Aspect))); d.ID != old {
			d.OldID = old
		}
		c.found = append(c.found, d)
	}
}

// unequal returns the difference between two versions of a file. Time decides whether it matters, unless this node lacks
// what the holder uses.
func (c *comparison) unequal(want, here drift.File) drift.Difference {
	d := drift.Difference{Subject: want.Path, Fault: c.unlike(want, here), Weight: weigh(want), ID: pair(want, here), Aspect: "content",
		Here: here.Version(), There: want.Version(), Own: want.Own, Copies: c.copies(want, here), Config: want.Role == drift.Config,
		Timed: here.Form == want.Form || want.Form == formMissing, OfNode: here.Form == want.Form && (want.Form == formPEM || ofOneNode.MatchString(want.Path))}
	switch {
	case want.Form == formMissing:
	case namesMember(want) || namesMember(here) || want.Binds || ofOneNode.MatchString(want.Path):
		d.Mend = drift.ByOwnVersion
	case here.Form == formMissing || here.Form == formDangling:
		d.Mend = drift.ByCreation
	default:
		d.Mend = drift.ByContent
	}
	if e := c.at(want.Path); here.Form == formText {
		d.Written = max(e.changed, e.linked, e.moved)
	}
	if d.Config {
		d.Mark = c.mark(want, here)
	} else if here.Form != want.Form {
		d.Aspect = "form"
	}
	return d
}

// pair names two versions of a file, whichever node has which.
func pair(a, b drift.File) string {
	x, y := string(a.Form)+a.Digest, string(b.Form)+b.Digest
	return min(x, y) + "\x00" + max(x, y)
}

func same(a, b drift.File) bool {
	return a.Form == b.Form && a.Digest == b.Digest || a.Anonymous != "" && a.Anonymous == b.Anonymous ||
		!a.Binds && fits(a.Outline, b.Outline)
}

// silent reports whether a configuration file says nothing: it is missing or empty, or has only comments.
func (c *comparison) silent(f drift.File) bool {
	return f.Form == formMissing || f.Form == formEmpty || f.Form == formText && f.Digest == c.digest(nil)
}

func (c *comparison) files(ctx context.Context, d *drift.Description) {
	var doubtful [][2]drift.File
	for _, want := range d.Files {
		if !filepath.IsAbs(want.Path) || want.Form == formUnread || c.at(filepath.Dir(want.Path)).place == away {
			continue
		}
		here := c.describe(want.Path, want.Role)
		c.addOpenness(ctx, d, want, c.keys(want))
		switch {
		case want.Binds && want.Digest == here.Digest:
			c.add(drift.Difference{Subject: want.Path, Weight: weigh(want), Aspect: "address",
				Fault: "names " + c.holder + ", at whose own address the group listens there. Use the service address, or all addresses"})
		case want.Script && (here.Form == formMissing || here.Form == formDangling || here.Form == formAway):
		case want.Own && want.Role == drift.Output:
		case same(want, here):
			c.add(c.rights(ctx, want))
		case want.Role == drift.Config && c.silent(want) && c.silent(here) && (here.Form != formMissing || c.at(filepath.Dir(want.Path)).exists && slices.Contains(d.Lists, filepath.Dir(want.Path))):
		case want.Role == drift.Config:
			c.add(c.unequal(want, here))
		case want.Role == drift.Output:
			c.add(c.output(want, here))
		case c.at(want.Path).place != away:
			doubtful = append(doubtful, [2]drift.File{want, here})
		}
	}
	c.versions(ctx, doubtful)
}

// copies reports whether a file collection could put the holder's file in the place of this node's. A file that names
// a member may have to name another on each node.
func (c *comparison) copies(want, here drift.File) bool {
	e := c.at(want.Path)
	return !namesMember(want) && !namesMember(here) && !want.Link && !here.Link && want.Form != formDirectory && (!e.exists || e.is(unix.S_IFREG)) && c.onlyRoots(filepath.Dir(want.Path))
}

func namesMember(f drift.File) bool { return f.Anonymous != "" && f.Anonymous != f.Digest }

func weigh(f drift.File) drift.Weight {
	switch {
	case f.Optional:
		return drift.Note
	case f.Vital:
		return drift.Certain
	}
	return drift.Likely
}

func (c *comparison) unlike(want, here drift.File) string {
	switch {
	case here.Form == formMissing:
		return "is missing"
	case want.Form == formMissing:
		return "is not on " + c.holder
	case here.Form != want.Form:
		return fmt.Sprintf("is %s, but %s on %s", here.Form, want.Form, c.holder)
	}
	return "differs from the one on " + c.holder
}

func (c *comparison) output(want, here drift.File) drift.Difference {
	d := drift.Difference{Subject: want.Path, Fault: c.unlike(want, here), Weight: drift.Likely, Aspect: "form"}
	switch {
	case here.Form == formAway, here.Form == formSpecial, here.Form == formMissing && want.Form != formDirectory:
		return drift.Difference{}
	case here.Form == formMissing && (want.Optional || inRun(want.Path)) && !c.madeAtBoot(want.Path):
		d.Weight = drift.Note
	}
	if here.Form == formMissing || here.Form == formDangling {
		d.Mend = drift.ByCreation
	}
	return d
}

// rights finds a file that is there, but that the application could not use as it does on the holder.
func (c *comparison) rights(ctx context.Context, want drift.File) drift.Difference {
	e, u := c.at(want.Path), c.user(ctx, want.User)
	if !e.exists || u.err != nil || want.User != "" && u.groups == nil {
		return drift.Difference{}
	}
	d := drift.Difference{Subject: want.Path, Weight: weigh(want), Aspect: "access", Mend: drift.ByRights}
	lacks := want.Access &^ c.access(e, u)
	if lacks != 0 && !slices.ContainsFunc(e.through, func(dir *entry) bool { return !c.enters(dir, u) }) {
		d.DeniedSince = max(e.changed, e.linked)
	}
	if want.Access&mayWrite != 0 && unix.Access(c.m.Root+e.real, unix.W_OK) != nil { // it is immutable, or its file system read-only
		lacks |= mayWrite
	}
	if want.Role == drift.Output {
		d.Weight = drift.Likely
	}
	verb := "run"
	switch {
	case lacks == 0:
		return d
	case lacks&mayRead != 0:
		verb = "read"
	case lacks&mayWrite != 0:
		verb = "written"
	case want.Form == formDirectory:
		verb = "entered"
	}
	d.Fault = fmt.Sprintf("cannot be %s by %s, as it can on %s", verb, cmp.Or(want.User, "root"), c.holder)
	return d
}

// versions tells damage from another version, which a rolling update needs. Only the node's own package manager can.
func (c *comparison) versions(ctx context.Context, list [][2]drift.File) {
	origins, err := c.originsOf(ctx, list)
	if err != nil {
		c.unchecked = append(c.unchecked, "whether files that differ are damaged: "+err.Error())
	}
	updated := slices.ContainsFunc(list, func(f [2]drift.File) bool {
		return f[0].Role == drift.Program && f[0].Form == f[1].Form && origins[f[0].Path] == pkgdb.Intact
	})
	for _, f := range list {
		want, here, origin := f[0], f[1], origins[f[0].Path]
		d := c.unequal(want, here)
		switch {
		case here.Form == formMissing && origin != pkgdb.Changed && updated && shellscript.OfSystem(want.Path):
			d.Fault, d.Weight, d.Own = "is missing, but the node has another version of the program", drift.Note, false
		case here.Form != want.Form && (origin != pkgdb.Intact || here.Form == formDangling || here.Form == formDirectory):
		case systemTable.MatchString(want.Path):
			d = c.rights(ctx, want)
		case origin == pkgdb.Changed && !below(want.Path, "/etc"):
			d.Fault, d.Timed, d.Weight = d.Fault+", and from its package", false, drift.Likely
		case origin == pkgdb.Intact && !below(want.Path, "/etc"), err != nil, updated && shellscript.OfSystem(want.Path):
			c.add(c.rights(ctx, want))
			d.Fault, d.Weight, d.Own = "has another version than on "+c.holder, drift.Note, false
		default:
			c.add(c.rights(ctx, want))
			d.Weight = min(d.Weight, drift.Likely)
		}
		c.add(d)
	}
}

// originsOf returns the origins by the path that the holder has named.
func (c *comparison) originsOf(ctx context.Context, list [][2]drift.File) (map[string]pkgdb.Origin, error) {
	out, ask := map[string]pkgdb.Origin{}, []string{}
	c.m.mu.Lock()
	for _, f := range list {
		e := c.at(f[0].Path)
		if o := c.m.origins[e.real]; o != nil && o.stamp == e.stamp && !o.due(c.now) {
			out[f[0].Path], o.used = o.is, c.now
		} else {
			ask = append(ask, e.real)
		}
	}
	c.m.mu.Unlock()
	if len(ask) == 0 {
		return out, nil
	}
	answers, err := c.m.Origins(ctx, ask)
	c.m.mu.Lock()
	defer c.m.mu.Unlock()
	for _, f := range list {
		e := c.at(f[0].Path)
		if is, answered := answers[e.real]; answered {
			o := &origin{stamp: e.stamp, is: is, first: c.now, asked: c.now, used: c.now}
			if old := c.m.origins[e.real]; old != nil && old.stamp == e.stamp {
				o.first = old.first
			}
			c.m.origins[e.real], out[f[0].Path] = o, is
		}
	}
	return out, err
}

func (o *origin) due(now time.Time) bool {
	return o.is == pkgdb.Changed && now.Sub(o.asked) > min(max(askAgainAfter, o.asked.Sub(o.first)), askAgainAtLeast)
}

// extras finds configuration that only this node has.
func (c *comparison) extras(d *drift.Description) {
	var paths []string
	for _, root := range d.Trees {
		if filepath.IsAbs(root) {
			below, _ := c.tree(root) // of too many, the first are enough
			paths = append(paths, below...)
		}
	}
	for _, dir := range d.Lists {
		if !filepath.IsAbs(dir) {
			continue
		}
		for _, name := range c.names(c.at(dir)) {
			if !isLeftover(name) && !likeOutput("/"+name) {
				paths = append(paths, filepath.Join(dir, name))
			}
		}
	}
	slices.Sort(paths)
	for _, path := range slices.Compact(paths) {
		if _, known := d.File(path); known || document.MatchString(path) && !slices.Contains(d.Trees, path) {
			continue
		}
		if here := c.describe(path, drift.Config); here.Form != formDirectory && here.Form != formSpecial && !c.silent(here) {
			parent, _ := d.File(filepath.Dir(path))
			c.add(c.unequal(drift.File{Path: path, Role: drift.Config, Changed: parent.Changed}, here))
		}
	}
}
