// Package fileattr reads and sets all that a file has beside its content: owner, mode, access list, extended attributes
// and flags. A security label and capabilities are extended attributes.
package fileattr

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"syscall"
)

// SetID are the bits of a mode that make a program run as its owner or group.
const SetID = syscall.S_ISUID | syscall.S_ISGID

// Attributes are those of one file. They are stored, so their JSON must stay compatible.
type Attributes struct {
	UID uint32 `json:"uid"`
	GID uint32 `json:"gid"`
	// Mode is as stat shows it, without the type. With a List, its bits for the group are the list's mask.
	Mode uint32 `json:"mode"`
	List *List  `json:"list,omitempty"`
	// AIXList is an access list as aclget prints it, if it says more than the mode.
	AIXList  string            `json:"aix_list,omitempty"`
	Extended map[string][]byte `json:"extended,omitempty"`
	Flags    uint32            `json:"flags,omitempty"`
	// Obstacle says why no other file can take this one's place without a loss, or is empty.
	Obstacle string `json:"-"`
}

// Read returns the attributes of an open file or directory.
func Read(f *os.File) (Attributes, error) {
	info, err := f.Stat()
	if err != nil {
		return Attributes{}, err
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return Attributes{}, errors.ErrUnsupported
	}
	a := Attributes{UID: st.Uid, GID: st.Gid, Mode: uint32(st.Mode) & 0o7777} //nolint:unconvert // not on all systems
	if st.Nlink > 1 && !info.IsDir() {
		a.Obstacle = fmt.Sprintf("it has %d hard links, and the others would keep the old content", st.Nlink)
	}
	return a, readMore(f, &a)
}

// Apply gives a new file exactly these attributes, and reads them back. It must follow the last write, because a write
// takes capabilities away. The file is at no moment more open than at the end.
func (a *Attributes) Apply(f *os.File) error {
	if err := f.Chown(int(a.UID), int(a.GID)); err != nil {
		return fmt.Errorf("set its owner: %w", err)
	}
	if err := applyMore(f, a); err != nil {
		return err
	}
	got, err := Read(f)
	if err != nil {
		return err
	}
	// The system may label each new file.
	maps.DeleteFunc(got.Extended, func(name string, _ []byte) bool { _, wanted := a.Extended[name]; return !wanted })
	if !a.Equal(&got) {
		return errors.New("the file system does not keep its mode, access list or extended attributes")
	}
	return nil
}

func (a *Attributes) setMode(f *os.File) error {
	if err := syscall.Fchmod(int(f.Fd()), a.Mode); err != nil {
		return fmt.Errorf("set its mode: %w", err)
	}
	return nil
}

// Equal reports whether both say the same.
func (a *Attributes) Equal(b *Attributes) bool {
	return a.UID == b.UID && a.GID == b.GID && a.Mode == b.Mode && a.AIXList == b.AIXList && a.Flags == b.Flags &&
		bytes.Equal(a.List.encode(a.Mode), b.List.encode(b.Mode)) && maps.EqualFunc(a.Extended, b.Extended, bytes.Equal)
}

// Permissions returns the rights of the owner, the file's group and the others. It never shows a mask as the group's rights.
func (a *Attributes) Permissions() uint32 {
	if a.List == nil {
		return a.Mode & 0o777
	}
	return a.Mode & (0o707 | a.List.Group<<3)
}

// SetPermissions changes those three, and leaves all whom the access list names with the rights that they have.
func (a *Attributes) SetPermissions(bits uint32) error {
	switch {
	case bits == a.Permissions():
		return nil
	case a.AIXList != "":
		return errors.New("another mode would disable its access list")
	case a.List == nil:
		a.Mode = a.Mode&^0o777 | bits
		return nil
	}
	group, mask := bits>>3&7, a.Mode>>3&7
	if slices.ContainsFunc(a.List.Named, func(e Entry) bool { return e.Rights&group&^mask != 0 }) {
		return errors.New("another mode would widen the mask of its access list, and so give rights to others")
	}
	a.List, a.Mode = &List{Group: group, Named: a.List.Named}, a.Mode&^0o777|bits|mask<<3
	return nil
}

// AllMay reports whether every user has these rights. An access list of AIX may deny them, so it counts as doing so.
func (a *Attributes) AllMay(rights uint32) bool {
	if both := rights<<3 | rights; a.Permissions()&both != both || a.AIXList != "" {
		return false
	}
	return a.List == nil || !slices.ContainsFunc(a.List.Named, func(e Entry) bool { return e.Rights&rights != rights })
}
