package cspoc

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
)

// fileFacts describe one node's copy of a file to another node, where accounts may have other numbers.
type fileFacts struct {
	Digest string `json:"digest"` // SHA-256 in hexadecimal
	Size   int64  `json:"size"`
	Mode   uint32 `json:"mode"` // permission bits only
	Owner  string `json:"owner"`
	Group  string `json:"group"`

	// Whole is always true. Without it, the last release ignores the rest.
	Whole bool `json:"whole,omitempty"`
	// List is its access list, and Names has the account of each named entry. AIXList means that it has one of AIX.
	List    *fileattr.List `json:"list,omitempty"`
	Names   []string       `json:"names,omitempty"`
	AIXList bool           `json:"aix_list,omitempty"`
	// Shut means that other users may not enter a directory above it.
	Shut bool `json:"shut,omitempty"`
}

// factsOf leaves the digest out.
func factsOf(f *replacement) fileFacts {
	facts := fileFacts{Whole: true, Size: f.Size, Mode: f.Mode & 0o777, List: f.List, AIXList: f.AIXList != "", Shut: isShut(filepath.Dir(f.Path)),
		Owner: accountName(users.User, int(f.UID)), Group: accountName(users.Group, int(f.GID))}
	for i := 0; f.List != nil && i < len(f.List.Named); i++ {
		facts.Names = append(facts.Names, accountName(kindOf(f.List.Named[i]), int(f.List.Named[i].ID)))
	}
	return facts
}

func kindOf(e fileattr.Entry) users.Kind {
	if e.IsGroup {
		return users.Group
	}
	return users.User
}

func isShut(dir string) bool {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil && info.Mode()&fileattr.MayEnter == 0 {
			return true
		}
	}
	return false
}

// accountName returns the name of a number, or else the number.
func accountName(kind users.Kind, id int) string {
	if a, err := users.System.ByID(context.Background(), kind, id); err == nil {
		return a.Name
	}
	return strconv.Itoa(id)
}

func (f *fileFacts) permissions() uint32 {
	return (&fileattr.Attributes{Mode: f.Mode, List: f.List}).Permissions()
}

// otherRights describes how the mode and the owner of the local copy differ.
func (f *fileFacts) otherRights(here *fileFacts) (out []string) {
	if want := f.permissions(); here.permissions() != want {
		out = append(out, fmt.Sprintf("mode %04o here, %04o there", here.permissions(), want))
	}
	if here.Owner != f.Owner || here.Group != f.Group {
		out = append(out, fmt.Sprintf("owner %s:%s here, %s:%s there", here.Owner, here.Group, f.Owner, f.Group))
	}
	return out
}

// giveRights changes the attributes of the local copy. An access list of its own stays. Without one it gets the source's,
// because that mode and owner alone may shut the application out.
func (f *fileFacts) giveRights(a *fileattr.Attributes) error {
	uid, err := idOf(users.User, "owner", f.Owner)
	if err != nil {
		return err
	}
	gid, err := idOf(users.Group, "group", f.Group)
	switch {
	case err != nil:
		return err
	case a.Mode&fileattr.SetID != 0 && (uid != a.UID || gid != a.GID):
		return errors.New("it runs with the rights of its owner or group, and would get another one")
	case f.AIXList && a.AIXList == "":
		return errors.New("the source has an access list of AIX, which Holdfast does not send. Copy the file and its list by hand once")
	}
	if a.UID, a.GID = uid, gid; f.List == nil || a.List != nil || a.AIXList != "" {
		return a.SetPermissions(f.permissions() & 0o777)
	}
	if len(f.Names) != len(f.List.Named) {
		return errUnreadable
	}
	a.Mode, a.List = a.Mode&^0o777|f.Mode&0o777, &fileattr.List{Group: f.List.Group}
	for i, e := range f.List.Named {
		if e.ID, err = idOf(kindOf(e), "access list entry", f.Names[i]); err != nil {
			return err
		}
		a.List.Named = append(a.List.Named, e)
	}
	return nil
}

func idOf(kind users.Kind, role, name string) (uint32, error) {
	id, err := users.System.ID(context.Background(), kind, name)
	if errors.Is(err, users.ErrSilent) {
		return 0, fmt.Errorf("the file's %s %s cannot be looked up, because %w", role, api.Printable(name), users.ErrSilent)
	} else if err != nil {
		return 0, fmt.Errorf("the file's %s %s is not known here", role, api.Printable(name))
	}
	return uint32(id), nil //nolint:gosec // an account's number has 32 bits
}
