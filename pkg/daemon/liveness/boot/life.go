package boot

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// A Life identifies this boot and the life within it. One boot may have several incarnations, because a node that has
// released everything cleanly need not reset to rejoin. The life is stored, so that a new agent in the same boot
// continues the same incarnation.
type Life struct {
	file   string
	bootID string
	life   atomic.Pointer[string]
}

type lifeRecord struct {
	BootID string `json:"boot_id"`
	Life   string `json:"life"`
}

// OpenLife continues this boot's current life, or starts its first.
func OpenLife(stateDir, bootID string) (*Life, error) {
	l := &Life{file: lifeFile(stateDir), bootID: bootID}
	var r lifeRecord
	if _, err := durable.Load(l.file, member.RecordFormat, &r); err == nil && r.BootID == bootID {
		l.life.Store(&r.Life)
		return l, nil
	}
	begin, err := l.Next()
	if err == nil {
		begin()
	}
	return l, err
}

// CheckLife returns an error if the record of the life is there, but cannot be read. A record that is missing or of
// another boot is no damage: the other records of this boot are then in doubt too, and only a reset is safe.
func CheckLife(stateDir string) error {
	_, err := durable.Load(lifeFile(stateDir), member.RecordFormat, new(lifeRecord))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the record of this boot: %w", err)
	}
	return nil
}

func lifeFile(stateDir string) string { return filepath.Join(stateDir, "life.json") }

// Resume continues a life whose record was lost.
func (l *Life) Resume(life string) error {
	l.life.Store(&life)
	return durable.Save(l.file, member.RecordFormat, lifeRecord{BootID: l.bootID, Life: life})
}

// Next stores a new life for this boot, and waits for the disk. The life takes effect only when begin is called,
// because a life that the cluster has heard of must never be lost in a crash of the daemon.
func (l *Life) Next() (begin func(), err error) {
	r := lifeRecord{BootID: l.bootID, Life: member.NewID()[:8]}
	if err := durable.Save(l.file, member.RecordFormat, r); err != nil {
		return nil, fmt.Errorf("store the life of this boot: %w", err)
	}
	return func() { l.life.Store(&r.Life) }, nil
}

// Key identifies this incarnation, as far as the node itself knows.
func (l *Life) Key() string { return member.BootKey(l.bootID, *l.life.Load()) }

func (l *Life) hello() helloRequest { return helloRequest{BootID: l.bootID, Life: *l.life.Load()} }
