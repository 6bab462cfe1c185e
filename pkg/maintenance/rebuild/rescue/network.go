package rescue

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/stores"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild/netboot"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
)

const (
	ipxeDir   = "/usr/lib/ipxe" // Debian's location; Red Hat's is /usr/share/ipxe
	ipxeOther = "/usr/share/ipxe"
	// rescueWords are the kernel arguments that start a recovery, unless the ISO's boot menu specifies others.
	rescueWords = "root=/dev/ram0 rw selinux=0 unattended"
)

// A bootTask lets a machine boot over the network.
type bootTask struct{ orders.Boot }

// fetch copies the files of the rescue system from the store into a directory.
func (o *bootTask) fetch(ctx context.Context, dir string) error {
	s, err := stores.Open(ctx, o.Address)
	if err != nil {
		return err
	}
	defer s.Close()
	for _, kind := range bootFiles {
		from, err := s.OpenRescue(archive.Rescue{Node: o.Node, Kind: kind})
		if err != nil {
			return fmt.Errorf("the store has no files for a network boot of node %s (%w). "+
				"They are made with its rescue ISO, if it is an x86 machine and has xorriso", o.Node, err)
		}
		to, err := os.Create(filepath.Join(dir, kind))
		if err == nil {
			_, err = io.Copy(to, from)
			err = errors.Join(err, to.Close())
		}
		if err := errors.Join(err, from.Close()); err != nil {
			return err
		}
	}
	return checkBootFiles(s, o.Trust, o.Node, dir)
}

// boot answers the machine until it is told to stop.
func (o *bootTask) boot(ctx context.Context, out io.Writer) error {
	dir, err := os.MkdirTemp("/var/tmp", "holdfast-boot-*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := o.fetch(ctx, dir); err != nil {
		return err
	}
	var record rules.Record
	data, err := os.ReadFile(dir + "/json")
	if err == nil {
		err = json.Unmarshal(data, &record)
	}
	if err != nil {
		return err
	}
	m := netboot.Machine{Kernel: dir + "/kernel", Initrd: dir + "/initrd", Words: cmp.Or(record.Words, rescueWords), IPXE: ipxeDir}
	if _, err := os.Stat(ipxeDir); err != nil {
		m.IPXE = ipxeOther
	}
	for _, w := range o.Networks {
		for _, nic := range record.NICs {
			if !slices.Contains(nic.Addresses, w.Address.Addr().String()) {
				continue
			}
			if m.MAC, err = net.ParseMAC(nic.MAC); err != nil {
				return err
			}
			m.Address, m.Own, m.Interface = w.Address, w.Own, w.Interface
			return netboot.Serve(ctx, m, func(line string) { fmt.Fprintln(out, line) })
		}
	}
	return fmt.Errorf("when its rescue ISO was made, node %s had other addresses than in the definition, so its network interface is not known", o.Node)
}
