package repository

import (
	"encoding/binary"
	"errors"
	"fmt"
	"uuid"
)

// A volume that has gone back is formatted anew, which makes it another voter. Its new id keeps the first half of the
// old one and counts the renewals in its last two bytes, so a copy from before a renewal is known for what it is. The
// bytes between are random, because no id may ever name two stores.

func newUUID() UUID { return UUID(uuid.NewV4()) }

func (u UUID) renewals() uint16 { return binary.BigEndian.Uint16(u[14:]) }

// renewed returns an id that follows u.
func (u UUID) renewed() UUID {
	next := newUUID()
	copy(next[:8], u[:8])
	binary.BigEndian.PutUint16(next[14:], u.renewals()+1)
	return next
}

// follows reports whether u stems from older by renewals. The count starts anywhere, and may wrap.
func (u UUID) follows(older UUID) bool {
	return [8]byte(u[:8]) == [8]byte(older[:8]) && int16(u.renewals()-older.renewals()) > 0
}

// Is returns nil if this is the volume of that id. The error is ErrFailed if it is that volume from before a renewal,
// or a renewal that never came into use.
func (v *Volume) Is(id string) error {
	if v.UUID().String() == id {
		return nil
	}
	if want, err := ParseUUID(id); err == nil && (want.follows(v.UUID()) || v.UUID().follows(want) && v.neverClaimed()) {
		return fmt.Errorf("%w (it has the id %s, but %s is in use)", ErrFailed, v.UUID(), id)
	}
	return fmt.Errorf("the volume %s has the id %s, but the definition has %s: it was formatted again, or it is another volume", v.opts.Path, v.UUID(), id)
}

func (v *Volume) neverClaimed() bool {
	h, err := v.Host()
	return err == nil && h.Index < 0
}

// A Renewal makes Format overwrite one volume of this cluster, and nothing else.
type Renewal struct {
	InUse UUID // the id in the definition, which the new one follows
	Found UUID // the id on the device
}

// check fails unless both ends of the device are those of the volume that was found. One end is enough to open a volume,
// but then somebody may have put a file system on it.
func (r *Renewal) check(dev Device, size int64, cluster UUID) error {
	c, buf := &codec{cluster: cluster}, alignedBlocks(1)
	var at int64
	for range 2 {
		if err := readBlocks(dev, buf, at); err != nil {
			return err
		}
		l, id, err := c.readFormatBlock(buf, at)
		if err != nil || id != r.Found || l.lastFormat() >= size/BlockSize {
			return fmt.Errorf("%w: block %d is not that of the volume %s, so something else has written to the device", ErrInUse, at, r.Found)
		}
		at = l.lastFormat()
	}
	return nil
}

// Idle returns ErrLocked while a process of this machine may still write to the volume. dir is Options.Dir.
func Idle(dir string, volume UUID) error {
	var all error
	for _, role := range []Role{RoleAgent, RoleVoter, RoleKeeper} {
		lock, err := takeLock(dir, string(role), volume)
		if err == nil {
			err = lock.Close()
		}
		all = errors.Join(all, err)
	}
	return all
}
