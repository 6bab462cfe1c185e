package fileattr

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
)

// The rights of one user or group.
const MayRead, MayWrite, MayEnter = 4, 2, 1

// A List is what a POSIX access list has beyond the file's mode.
type List struct {
	Group uint32  `json:"group"` // the rights of the file's group, before the mask
	Named []Entry `json:"named,omitempty"`
}

// An Entry has the rights of a user or a group, before the mask.
type Entry struct {
	IsGroup bool   `json:"is_group,omitempty"`
	ID      uint32 `json:"id"`
	Rights  uint32 `json:"rights"`
}

// Linux stores a version, and then a tag, rights and a number for each entry, sorted (linux/posix_acl_xattr.h).
const (
	listVersion, entrySize, noID = 2, 8, 1<<32 - 1

	tagOwner, tagUser, tagOwnGroup, tagGroup, tagMask, tagOthers = 1, 2, 4, 8, 16, 32
)

func decodeList(b []byte) (*List, error) {
	if len(b)%entrySize != 4 || binary.LittleEndian.Uint32(b) != listVersion {
		return nil, errors.New("its access list has an unknown format")
	}
	l, masked := &List{}, false
	for e := range slices.Chunk(b[4:], entrySize) {
		switch tag, rights := binary.LittleEndian.Uint16(e), uint32(binary.LittleEndian.Uint16(e[2:])); tag {
		case tagOwnGroup:
			l.Group = rights
		case tagUser, tagGroup:
			l.Named = append(l.Named, Entry{tag == tagGroup, binary.LittleEndian.Uint32(e[4:]), rights})
		case tagMask:
			masked = true
		}
	}
	if !masked {
		return nil, nil //nolint:nilnil // it only repeats the mode
	}
	return l, nil
}

func (l *List) encode(mode uint32) []byte {
	if l == nil {
		return nil
	}
	type stored struct{ tag, rights, id uint32 }
	all := []stored{{tagOwner, mode >> 6, noID}, {tagOwnGroup, l.Group, noID}, {tagMask, mode >> 3, noID}, {tagOthers, mode, noID}}
	for _, e := range l.Named {
		if all = append(all, stored{tagUser, e.Rights, e.ID}); e.IsGroup {
			all[len(all)-1].tag = tagGroup
		}
	}
	slices.SortFunc(all, func(a, b stored) int { return cmp.Or(cmp.Compare(a.tag, b.tag), cmp.Compare(a.id, b.id)) })
	b := binary.LittleEndian.AppendUint32(nil, listVersion)
	for _, e := range all {
		b = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(b, e.tag|e.rights&7<<16), e.id)
	}
	return b
}
