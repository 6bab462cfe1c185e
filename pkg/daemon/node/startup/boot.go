// Package startup gets the facts that the daemon needs about this machine: which boot this is, and whether all
// prerequisites are met.
package startup

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// UseSystem selects the operating system that the node file names, so that a Linux program can act as AIX with an
// emulator of its commands. It is called once, after the node file has been read.
func UseSystem(n *config.Node) {
	host.Use(n.System, n.CommandDir)
	durable.PlayAIX(n.System == config.SystemAIX) // on AIX itself the kernel does the same
}

// A bootRecord is the id that this node gave a boot, on systems whose own boot marker is not unique.
type bootRecord struct {
	Mark  string        `json:"mark"`
	ID    string        `json:"id"`
	Clock lease.Instant `json:"clock"` // time since boot when the record was last read
}

func bootFile(stateDir string) string { return filepath.Join(stateDir, "boot.json") }

// lookAtBoot identifies this boot, from the file that the node file names or from the system.
func lookAtBoot(ctx context.Context, n *config.Node) (host.Boot, error) {
	if n.BootIDFile == "" {
		b, err := host.Here().Boot(ctx)
		if err != nil {
			err = fmt.Errorf("find out which boot this is: %w", err)
		}
		return b, err
	}
	b, err := os.ReadFile(n.BootIDFile)
	if err != nil {
		return host.Boot{}, fmt.Errorf("cannot read the id of this boot: %w. boot_id_file in the node file must name a file whose content changes with each boot", err)
	}
	id := strings.TrimSpace(string(b))
	if id == "" {
		return host.Boot{}, fmt.Errorf("the file %s is empty. boot_id_file must name a file whose content changes with each boot", n.BootIDFile)
	}
	return host.Boot{Mark: id, Unique: true}, nil
}

// ReadBootID returns the id of this boot, from the file that the node file names or from the system.
//
// Leases and proofs of death rely on it. A different id means that nothing from before is still running, so it must
// never change within a boot. Two leaders must not share an id, because it distinguishes their clocks. AIX records only
// the minute of a boot, so each boot gets a random id, which is stored with the node's other records. It is reused
// while the system reports the same minute and its clock has not restarted. A node that loses these records is no
// longer a member of its cluster either.
func ReadBootID(ctx context.Context, n *config.Node, clock lease.Clock) (string, error) {
	boot, err := lookAtBoot(ctx, n)
	if err != nil {
		return "", err
	}
	if boot.Unique {
		return boot.Mark, nil
	}
	file, now := bootFile(n.StateDir), clock.Now()
	var r bootRecord
	_, err = durable.Load(file, member.RecordFormat, &r)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, durable.ErrEmpty) {
		return "", fmt.Errorf("read this boot's id: %w", err)
	}
	if err != nil || r.Mark != boot.Mark || now < r.Clock || r.ID == "" {
		id := make([]byte, 16)
		_, _ = rand.Read(id) // never fails
		r = bootRecord{Mark: boot.Mark, ID: hex.EncodeToString(id)}
	}
	r.Clock = now
	if err := durable.Save(file, member.RecordFormat, r); err != nil {
		return "", fmt.Errorf("keep this boot's id: %w", err)
	}
	return r.ID, nil
}
