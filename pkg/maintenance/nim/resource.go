package nim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// FileTypes are the resource types that consist of one file: an image, a configuration or a script (powercampus: lsnim
// -P -c resources).
var FileTypes = []string{TypeImage, "bosinst_data", "image_data", "installp_bundle", "exclude_files", "resolv_conf", "script", "fb_script"}

// DefaultDir is the default directory for resources. IBM's own modules use it too (ansible-power-aix).
const DefaultDir = "/export/nim"

// objectName matches the names that NIM accepts: at most 39 characters, none of which is special to a shell, a file
// system or a pattern (IBM: SMIT's help for NIM). Public examples contain hyphens and underscores.
var objectName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,38}$`)

// newName rejects a name that NIM would not accept, or that is already in use.
func (m *Machine) newName(ctx context.Context, name string) error {
	if !objectName.MatchString(name) {
		return bad("%q cannot be the name of a NIM object. Use at most 39 letters, digits, hyphens and underlines", name)
	}
	o, err := m.object(ctx, name)
	if err == nil && o != nil {
		return bad("NIM has a %s called %s already. Choose another name, or delete that one first", o.Get("type"), name)
	}
	return err
}

// Resource finds a resource of one of the given types, or of any type if none is given.
func (m *Machine) Resource(ctx context.Context, name string, types ...string) (*Object, error) {
	o, err := m.object(ctx, name)
	switch {
	case err != nil:
		return nil, err
	case o == nil || o.Get("class") != ClassResources:
		return nil, because(ErrNotFound, "NIM has no resource called %s. clmgr query nim_resource shows them", name)
	case len(types) > 0 && !slices.Contains(types, o.Get("type")):
		return nil, bad("%s is a %s, but a %s is needed", name, o.Get("type"), strings.Join(types, " or "))
	}
	return o, nil
}

// usable refuses a resource that NIM would refuse later.
func usable(o *Object) error {
	if !o.Ready() {
		return fmt.Errorf("the %s %s is %q. Run nim -Fo check %s, and read /var/adm/ras/nim.log", o.Get("type"), o.Name, o.Get("Rstate"), o.Name)
	}
	return nil
}

// usableResource finds a resource like Resource, and refuses one that is not ready.
func (m *Machine) usableResource(ctx context.Context, name string, types ...string) (*Object, error) {
	o, err := m.Resource(ctx, name, types...)
	if err == nil {
		err = usable(o)
	}
	return o, err
}

// unused refuses to change a resource that clients are using. NIM refuses too, but does not name the clients (IBM:
// allocate).
func (m *Machine) unused(ctx context.Context, o *Object) error {
	if n := o.Get("alloc_count"); n == "" || n == "0" {
		return nil
	}
	machines, err := m.Objects(ctx)
	if err != nil {
		return err
	}
	var users []string
	for i := range machines {
		if machines[i].Get("class") != ClassMachines {
			continue
		}
		text, err := m.query(ctx, "lsnim", "-c", "resources", machines[i].Name)
		if err != nil {
			return err
		}
		if !slices.Contains(firstWords(text), o.Name) {
			continue
		}
		if machines[i].Diskless() { // it never frees the resource, and a reset would delete its files
			return because(ErrInUse, "the diskless client %s runs from %s. Leave it as it is, and make another one with clmgr add nim_resource", machines[i].Name, o.Name)
		}
		users = append(users, machines[i].Name)
	}
	return because(ErrInUse, "%s is in use by %s. Wait until the operation there has ended, or end it with clmgr clear nim_client", o.Name, cmp.Or(strings.Join(users, ", "), "a client"))
}

// A NewResource says what to define on the master.
type NewResource struct {
	Name, Type string
	Location   string // the file or directory, or the parent of the SPOT's directory
	Source     string // for an lpp_source, a directory or ISO file to copy; for a SPOT, an lpp_source or image; for a shared_root, a SPOT
	Comments   string
}

// Define creates a resource and returns it as NIM then reports it. After an error the resource does not exist.
func (m *Machine) Define(ctx context.Context, r NewResource) (*Object, error) {
	if err := m.newName(ctx, r.Name); err != nil {
		return nil, err
	}
	made, err := m.prepare(ctx, &r)
	if err != nil {
		return nil, err
	}
	define := func(source, packages string) error {
		from := "source"
		if r.Type == TypeSharedRoot { // IBM: defining a shared_root resource
			from = TypeSPOT
		}
		attrs := []Attr{{"server", "master"}, {"location", r.Location}, {from, source}, {"packages", packages}, {"comments", r.Comments}}
		return m.operate(ctx, slices.Concat([]string{"-o", "define", "-t", r.Type}, words(attrs), []string{r.Name})...)
	}
	if r.Type == TypeSource && r.Source != "" {
		// Without packages=all NIM copies only its default list (IBM: defining an lpp_source resource).
		err = m.withImages(ctx, r.Source, func(dir string) error { return define(dir, "all") })
	} else {
		err = define(r.Source, "")
	}
	var o *Object
	if err == nil { // exit status 0 does not prove success
		if o, err = m.object(ctx, r.Name); err == nil && o == nil {
			err = fmt.Errorf("nim reported success, but there is no %s %s. Read /var/adm/ras/nim.log", r.Type, r.Name)
		} else if err == nil {
			err = usable(o)
		}
	}
	if err != nil {
		return nil, errors.Join(err, m.takeBack(ctx, r.Name, made))
	}
	return o, nil
}

// prepare checks for mistakes that NIM would detect late. made is the directory that the definition will create.
func (m *Machine) prepare(ctx context.Context, r *NewResource) (made string, err error) {
	info, serr := os.Stat(r.Location)
	switch {
	case !filepath.IsAbs(r.Location):
		return "", bad("LOCATION=%s must be an absolute path", r.Location)
	case slices.Contains(FileTypes, r.Type):
		if serr != nil || !info.Mode().IsRegular() || info.Size() == 0 {
			return "", bad("LOCATION=%s is not a file with content. Copy the %s to the master first", r.Location, r.Type)
		}
	case slices.Contains(DisklessTypes, r.Type):
		return m.prepareDirectory(ctx, r)
	case r.Type == TypeSource && r.Source == "":
		if files, err := os.ReadDir(r.Location); err != nil || len(files) == 0 {
			return "", bad("LOCATION=%s has no installation images. Name a directory that has some, or copy them from one with SOURCE=", r.Location)
		}
	case r.Type == TypeSource:
		if files, err := os.ReadDir(r.Location); serr == nil && (err != nil || len(files) > 0) {
			return "", bad("LOCATION=%s is not an empty directory. Choose a new directory for the copy", r.Location)
		}
		made = r.Location
	case r.Type == TypeSPOT:
		from, err := m.usableResource(ctx, r.Source, TypeSource, TypeImage)
		if err == nil && from.Get("type") == TypeSource && from.Get("simages") != "yes" { // IBM: using an lpp_source resource
			err = bad("the lpp_source %s does not have all images that a SPOT needs (simages=yes). Use one that was made from installation media", from.Name)
		}
		if err == nil {
			err = m.servable(ctx, from.Level(), from.Name)
		}
		if err != nil {
			return "", err
		}
		if _, err := os.Stat(filepath.Join(r.Location, r.Name)); err == nil { // NIM creates it there, under the SPOT's name (powercampus)
			return "", bad("%s exists already. Remove it, or choose another name or LOCATION", filepath.Join(r.Location, r.Name))
		}
		made = filepath.Join(r.Location, r.Name)
	default:
		return "", bad("TYPE=%s: use one of %s", r.Type, strings.Join(slices.Concat([]string{TypeSource, TypeSPOT}, FileTypes, DisklessTypes), ", "))
	}
	return made, nil
}

// servable refuses a level that is newer than the master.
func (m *Machine) servable(ctx context.Context, l Level, what string) error {
	text, err := m.query(ctx, "oslevel", "-s")
	if err != nil {
		return err
	}
	master, err := ParseLevel(text)
	if err == nil && l.Newer(master) {
		err = bad("%s has level %s, but this master has %s. A master cannot serve what is newer than itself: update it first", what, l, master)
	}
	return err
}

// takeBack removes the leftovers of a failed operation: the object, and the directory that it created.
func (m *Machine) takeBack(ctx context.Context, name, made string) error {
	ctx, cancel := cleanup(ctx)
	defer cancel()
	o, err := m.object(ctx, name)
	if err == nil && o != nil {
		err = m.operate(ctx, "-o", "remove", name)
	}
	if err != nil {
		return fmt.Errorf("%s is still there, half defined. Remove it with clmgr delete nim_resource %s: %w", name, name, err)
	}
	if made != "" {
		if err := os.RemoveAll(made); err != nil {
			return fmt.Errorf("remove what was copied: %w", err)
		}
	}
	return nil
}

// An Import describes an lpp_source and a SPOT to create from installation media.
type Import struct {
	Name   string   // of the lpp_source; the SPOT is called NAME_spot
	Images []string // ISO files, the first volume first
	Dir    string   // parent of both their directories; DefaultDir if empty
}

// Import mounts the media, checks that this master can serve their level and has room for them, copies them, and builds
// the SPOT. After an error nothing is left behind.
func (m *Machine) Import(ctx context.Context, i Import) (source, spot *Object, err error) {
	i.Dir = cmp.Or(i.Dir, DefaultDir)
	spotName := i.Name + "_spot"
	for _, n := range []string{i.Name, spotName} {
		if err := m.newName(ctx, n); err != nil {
			return nil, nil, err
		}
	}
	if !filepath.IsAbs(i.Dir) {
		return nil, nil, bad("LOCATION=%s must be an absolute path", i.Dir)
	}
	if err := m.roomFor(ctx, i); err != nil {
		return nil, nil, err
	}
	for k, image := range i.Images {
		err := m.mounted(ctx, image, func(dir string) error {
			if k > 0 { // another volume of the same media
				m.o.Tell("copying " + image)
				return m.operate(ctx, "-o", "update", "-a", "packages=all", "-a", "source="+dir, i.Name)
			}
			if err := m.checkMedia(ctx, image, dir); err != nil {
				return err
			}
			m.o.Tell("copying " + image)
			var err error
			source, err = m.Define(ctx, NewResource{Name: i.Name, Type: TypeSource, Location: filepath.Join(i.Dir, "lpp_source", i.Name), Source: dir})
			return err
		})
		if err != nil {
			return nil, nil, m.dropSource(ctx, source, err)
		}
	}
	if len(i.Images) > 1 { // only then does NIM check the complete set
		if err = m.operate(ctx, "-o", "check", i.Name); err == nil {
			source, err = m.Resource(ctx, i.Name)
		}
	}
	if err == nil {
		m.o.Tell("building the SPOT " + spotName)
		spot, err = m.Define(ctx, NewResource{Name: spotName, Type: TypeSPOT, Location: filepath.Join(i.Dir, "spot"), Source: i.Name})
	}
	if err != nil {
		return nil, nil, m.dropSource(ctx, source, err)
	}
	return source, spot, nil
}

func (m *Machine) dropSource(ctx context.Context, source *Object, err error) error {
	if source == nil {
		return err
	}
	return errors.Join(err, m.takeBack(ctx, source.Name, source.Get("location")))
}

// spotMiB is the space that a SPOT needs: 1 to 2 GB (powercampus).
const spotMiB = 2 << 10

// roomFor refuses an import that would fill the file system.
func (m *Machine) roomFor(ctx context.Context, i Import) error {
	need := int64(spotMiB)
	for _, image := range i.Images {
		info, err := os.Stat(image)
		if err != nil || !info.Mode().IsRegular() || !filepath.IsAbs(image) {
			return bad("FROM=%s is not an ISO file on this machine. Give its absolute path", image)
		}
		need += info.Size() >> 20
	}
	there := i.Dir
	for there != "/" {
		if _, err := os.Stat(there); err == nil {
			break
		}
		there = filepath.Dir(there)
	}
	free, err := m.free(ctx, there)
	if err != nil {
		return fmt.Errorf("find out how much room is at %s: %w", there, err)
	}
	if free < need {
		return bad("%s has %d MiB free, but about %d MiB are needed. Make the file system larger, or choose another one with LOCATION=", there, free, need)
	}
	return nil
}

// mounted mounts an ISO file and calls f with the directory (IBM: loopmount, loopumount).
func (m *Machine) mounted(ctx context.Context, image string, f func(dir string) error) (err error) {
	dir, err := os.MkdirTemp("", "clmgr-iso-")
	if err != nil {
		return err
	}
	defer os.Remove(dir) // removes the directory only if it is empty
	if _, err := m.query(ctx, "loopmount", "-i", image, "-o", "-V cdrfs -o ro", "-m", dir); err != nil {
		return fmt.Errorf("mount %s: %w", image, err)
	}
	defer func() {
		end, cancel := cleanup(ctx)
		defer cancel()
		if _, uerr := m.query(end, "loopumount", "-i", image, "-m", dir); uerr != nil {
			m.o.Tell(fmt.Sprintf("%s is still mounted at %s: %v", image, dir, uerr))
		}
	}()
	return f(dir)
}

// withImages calls f with a source of installation images in a form that NIM accepts. An ISO file is mounted during the
// call.
func (m *Machine) withImages(ctx context.Context, source string, f func(dir string) error) error {
	if isFile(source) {
		return m.mounted(ctx, source, f)
	}
	return f(source)
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && filepath.IsAbs(path)
}

// checkMedia finds the level of AIX on installation media, before anything is copied.
func (m *Machine) checkMedia(ctx context.Context, image, dir string) error {
	text, err := m.query(ctx, "installp", "-L", "-d", filepath.Join(dir, "installp", "ppc"))
	if err != nil {
		return fmt.Errorf("%s has no installation images of AIX: %w", image, err)
	}
	if l := baseLevel(text); l.Known() {
		return m.servable(ctx, l, image)
	}
	return bad("%s has no base system (bos.rte), so no SPOT can be made of it. For a directory with updates, use TYPE=lpp_source SOURCE=", image)
}

// baseLevel finds the level of the base system in a list of images: "package:fileset:level:..." (IBM: installp -L).
func baseLevel(list string) Level {
	for line := range strings.Lines(list) {
		if f := strings.Split(line, ":"); len(f) > 2 && f[1] == "bos.rte" {
			l, _ := ParseLevel(f[2])
			return l
		}
	}
	return Level{}
}

// A Change says what to do with a resource.
type Change struct {
	Add      string // a directory or ISO file with images to add to an lpp_source
	From     string // an lpp_source with updates to apply to a SPOT
	Filesets string // apply only these filesets
	Comments *string
}

// Modify changes a resource that no client is using. A SPOT gets its fixes from an lpp_source.
func (m *Machine) Modify(ctx context.Context, name string, c Change) error {
	o, err := m.Resource(ctx, name)
	if err != nil {
		return err
	}
	if c.Add != "" || c.From != "" { // first, so that a refusal changes nothing
		err = m.addTo(ctx, o, c)
	}
	if err != nil || c.Comments == nil {
		return err
	}
	return m.operate(ctx, "-o", "change", "-a", "comments="+*c.Comments, name)
}

// addTo adds images to an lpp_source, or updates to a SPOT.
func (m *Machine) addTo(ctx context.Context, o *Object, c Change) (err error) {
	name := o.Name
	if err := m.unused(ctx, o); err != nil {
		return err
	}
	switch {
	case c.Add != "" && o.Get("type") != TypeSource:
		return bad("SOURCE= adds images to an lpp_source, but %s is a %s", name, o.Get("type"))
	case c.Add != "":
		if files, err := os.ReadDir(c.Add); !isFile(c.Add) && (err != nil || len(files) == 0 || !filepath.IsAbs(c.Add)) {
			return bad("SOURCE=%s is not a directory with installation images, nor an ISO file", c.Add)
		}
		err = m.withImages(ctx, c.Add, func(dir string) error {
			return m.operate(ctx, "-o", "update", "-a", "packages=all", "-a", "source="+dir, name)
		})
	default:
		if o.Get("type") != TypeSPOT {
			return bad("LPP_SOURCE= updates a SPOT, but %s is a %s", name, o.Get("type"))
		}
		if _, err := m.Resource(ctx, c.From, TypeSource); err != nil {
			return err
		}
		err = m.operate(ctx, slices.Concat([]string{"-o", "cust"}, words(append(fixes(c.From, c.Filesets), licences)), []string{name})...)
	}
	if err != nil {
		return err
	}
	if err := m.operate(ctx, "-o", "check", name); err != nil {
		return err
	}
	if o, err = m.Resource(ctx, name); err != nil {
		return err
	}
	return usable(o)
}

// fixes returns the attributes of an update: all updates of a source, or single filesets (IBM: the cust operation).
func fixes(source, filesets string) []Attr {
	if filesets != "" {
		return []Attr{{"lpp_source", source}, {"filesets", filesets}}
	}
	return []Attr{{"lpp_source", source}, {"fixes", "update_all"}}
}

// licences accepts the licences of new filesets in the cust operation.
var licences = Attr{"accept_licenses", "yes"}

// licencesOnCopy accepts them in alt_disk_install, where IBM's ansible-power-aix does not use accept_licenses either.
// The flags make installp apply, commit, install requisites, enlarge file systems, and (Y) accept the licences.
var licencesOnCopy = Attr{"installp_flags", "-acgXY"}

// Deletable returns an error for a resource that is in use, or that is needed to restore an image.
func (m *Machine) Deletable(ctx context.Context, name string) (*Object, error) {
	o, err := m.Resource(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := m.unused(ctx, o); err != nil || o.Get("type") != TypeSPOT {
		return o, err
	}
	all, err := m.Objects(ctx)
	if err != nil {
		return nil, err
	}
	for i := range all {
		if image := &all[i]; image.Get("type") == TypeImage && !image.Level().Newer(o.Level()) && !restorable(image, all, name) {
			return nil, because(ErrInUse, "%s is the only SPOT with which the image %s can be restored. Make another one first, or delete the image", name, image.Name)
		}
	}
	return o, nil
}

// restorable reports whether a SPOT other than the one named is as new as the image.
func restorable(image *Object, all []Object, but string) bool {
	return slices.ContainsFunc(all, func(o Object) bool {
		return o.Get("type") == TypeSPOT && o.Name != but && o.Ready() && !image.Level().Newer(o.Level())
	})
}

// Delete removes a resource that Deletable has allowed. Its files are kept unless files is set or the resource is a
// SPOT. IBM does not say what happens to the directories for diskless clients.
func (m *Machine) Delete(ctx context.Context, o *Object, files bool) error {
	args := []string{"-o", "remove", o.Name}
	if files && o.Get("type") == TypeImage { // powercampus: remove
		args = []string{"-o", "remove", "-a", "rm_image=yes", o.Name}
	}
	if err := m.operate(ctx, args...); err != nil {
		return err
	}
	if left, err := m.object(ctx, o.Name); err != nil || left != nil {
		return errors.Join(err, fmt.Errorf("nim reported success, but %s is still there. Read /var/adm/ras/nim.log", o.Name))
	}
	if files && o.Get("type") == TypeSource { // NIM leaves the directory (aix4admins.blogspot.com)
		return os.RemoveAll(o.Get("location"))
	}
	return nil
}
