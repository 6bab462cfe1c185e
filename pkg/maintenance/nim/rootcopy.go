package nim

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/update"
)

// copyGroup is the volume group of a copy of rootvg (IBM: alt_disk_copy).
const copyGroup = "altinst_rootvg"

// A Copy is a copy of rootvg that an update has made, or has tried to make.
type Copy struct {
	Disk     update.Disk `json:"disk"`
	Head     string      `json:"head"` // digest of the start of the disk after the copy
	Complete bool        `json:"complete"`
}

// Among reports whether the copy is complete and still on one of the disks.
func (c Copy) Among(disks []update.Disk) bool {
	return c.Complete &&
		slices.ContainsFunc(disks, func(d update.Disk) bool { return d.ID == c.Disk.ID && d.Group == copyGroup })
}

// NoOlderCopy returns an error if a copy of rootvg already exists. Only the administrator knows whether it is still
// needed.
func NoOlderCopy(disks []update.Disk) error {
	for _, d := range disks {
		if d.Group == copyGroup {
			return because(ErrInUse, "%s has an older copy of rootvg. Remove it (alt_rootvg_op -X %s), or keep it "+
				"under another name (alt_rootvg_op -v NAME -d %s)", d.Name, copyGroup, d.Name)
		}
	}
	return nil
}

// A CopyOrder says where rootvg is copied to.
type CopyOrder struct {
	Disk     update.Disk // as it was when it was chosen
	Reserved []string    // devices and PVIDs of the cluster
	Without  string      // a directory to exclude
	Last     Copy
}

// CopyRoot copies rootvg to a disk that is still free. It does not change the boot list. The result names the disk if
// it may have been written to, even after an error.
func (m System) CopyRoot(ctx context.Context, o CopyOrder) (Copy, error) {
	if err := m.stillFree(ctx, o); err != nil {
		return Copy{}, err
	}
	list, err := os.CreateTemp("", "holdfast-exclude-")
	if err != nil {
		return Copy{}, err
	}
	defer os.Remove(list.Name())
	_, err = fmt.Fprintf(list, "^.%s$\n^.%[1]s/\n", o.Without) // patterns for grep, as in /etc/exclude.rootvg
	if err = errors.Join(err, list.Close()); err != nil {
		return Copy{}, err
	}
	m.o.Tell("copying rootvg to " + o.Disk.Name)
	// IBM: alt_disk_copy. -B keeps the boot list, and with -n the copy remains a NIM client.
	_, err = m.work(ctx, "alt_disk_copy", "-B", "-n", "-e", list.Name(), "-d", o.Disk.Name)
	return m.finishCopy(ctx, o.Disk, advised(err, readCopyLog))
}

const readCopyLog = "Read /var/adm/ras/alt_disk_inst.log"

// finishCopy checks the result of alt_disk_copy, and removes an incomplete copy so that nobody boots from it.
func (m System) finishCopy(ctx context.Context, d update.Disk, failure error) (Copy, error) {
	ctx, cancel := cleanup(ctx)
	defer cancel()
	c := Copy{Disk: d, Complete: true}
	disks, err := m.Disks(ctx)
	switch there := c.Among(disks); {
	case err != nil:
	case failure == nil && !there:
		err = fmt.Errorf("alt_disk_copy reported success, but %s has no copy. %s", d.Name, readCopyLog)
	case failure != nil && there:
		_, err = m.work(ctx, "alt_rootvg_op", "-X", copyGroup)
		err = advised(err, "Remove the incomplete copy by hand")
	}
	if head, err := m.head(ctx, d); err == nil { // without it the disk counts as holding data
		c.Head = digest(head)
	}
	err = errors.Join(failure, err)
	c.Complete = err == nil
	return c, err
}

// stillFree checks the disk again, because hours may have passed since it was chosen.
func (m System) stillFree(ctx context.Context, o CopyOrder) error {
	disks, err := m.Disks(ctx)
	if err == nil {
		err = NoOlderCopy(disks)
	}
	if err != nil {
		return err
	}
	why := o.Disk.Name + " is no longer the disk that was chosen"
	for _, d := range disks {
		if d.Name != o.Disk.Name || d.ID != o.Disk.ID {
			continue
		}
		if why = d.Taken(o.Reserved); why != "" {
			break
		}
		_, _, whyNot := m.FreeDisk(ctx, []update.Disk{d}, o.Last)
		if len(whyNot) == 0 {
			return nil
		}
		why = whyNot[0]
	}
	return bad("rootvg was not copied, because %s. To choose another disk, start the node and begin a new update", why)
}
