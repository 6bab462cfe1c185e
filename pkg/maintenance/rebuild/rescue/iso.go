package rescue

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/stores"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// An isoTask builds a rescue ISO.
type isoTask struct{ orders.ISO }

// rearMissing explains how to install ReaR on the node.
const rearMissing = "ReaR is not installed on node %s. Install the package rear: apt install rear (Debian, Ubuntu), dnf install rear (Red Hat) or zypper install rear (SUSE)"

// layoutFile is the file in which ReaR lists the disks that it would recreate.
const layoutFile = "/var/lib/rear/layout/disklayout.conf"

// make builds the ISO and puts it into the store.
func (o *isoTask) make(ctx context.Context, m machine) (api.RescueISO, error) {
	begun, iso := time.Now(), api.RescueISO{Node: o.Record.Node}
	rear := m.find("rear")
	if rear == "" {
		return iso, fmt.Errorf(rearMissing, o.Record.Node)
	}
	s, err := stores.Open(ctx, o.Address) // before the long work
	if err != nil {
		return iso, err
	}
	defer s.Close()
	if _, err := s.List(""); err != nil {
		return iso, fmt.Errorf("the store cannot take the rescue ISO: %w", err)
	}
	if o.Record.System, o.Record.Others, err = m.record(ctx, o.Shared); err != nil {
		return iso, err
	}
	if err := o.Record.Check(); err != nil {
		return iso, err
	}
	scratch, err := os.MkdirTemp("/var/tmp", "holdfast-rescue-*")
	if err != nil {
		return iso, err
	}
	defer os.RemoveAll(scratch)
	made, err := o.runReaR(ctx, m, rear, scratch)
	if err != nil {
		return iso, err
	}
	o.Record.NICs = interfaces()
	if err := o.keepBootFiles(ctx, s, m, made, scratch); err != nil {
		return iso, err
	}
	if iso.Path, iso.Size, err = o.keep(s, made, "iso"); err != nil {
		return iso, err
	}
	iso.Seconds = time.Since(begun).Seconds()
	return iso, nil
}

// runReaR builds the ISO in a scratch directory.
func (o *isoTask) runReaR(ctx context.Context, m machine, rear, scratch string) (string, error) {
	own, err := os.ReadFile(o.Own)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	record, err := json.MarshalIndent(&o.Record, "", "  ")
	if err != nil {
		return "", err
	}
	program, err := host.Program() // the rescue system needs no other Holdfast program
	if err != nil {
		return "", err
	}
	settings, out := filepath.Join(scratch, "settings"), filepath.Join(scratch, "iso")
	err = os.Mkdir(settings, 0o700)
	if err == nil {
		err = os.WriteFile(filepath.Join(settings, recordName), record, 0o600)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(settings, "local.conf"), []byte(o.Record.Settings(program, out, string(own))), 0o600)
	}
	if err != nil {
		return "", err
	}
	said := &bytes.Buffer{}
	_, err = archive.Command{Path: rear, Args: []string{"-v", "-c", settings, "mkrescue"}, Dir: "/"}.Stream(ctx, said)
	if err != nil {
		return "", fmt.Errorf("ReaR could not make the rescue ISO. Its log is in /var/log/rear: %w%s", err, lastError(said.String()))
	}
	layout, err := os.ReadFile(m.path(layoutFile))
	if err != nil {
		return "", err
	}
	// Run the same check that the rescue system will run.
	if _, err := o.Record.Choose(rules.Layout(string(layout)), slices.Concat(o.Record.System, o.Record.Others), ""); err != nil {
		return "", err
	}
	return filepath.Join(out, o.Record.Node+".iso"), nil
}

func lastError(said string) string {
	for _, line := range slices.Backward(strings.Split(said, "\n")) {
		if why, ok := strings.CutPrefix(line, "ERROR: "); ok {
			return "; " + why
		}
	}
	return ""
}

// keep copies a file of the rescue system into the store.
func (o *isoTask) keep(s stores.Store, path, kind string) (where string, size int64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return "", 0, err
	}
	defer f.Close()
	if size, err = f.Seek(0, io.SeekEnd); err != nil {
		return "", 0, err
	}
	where, err = s.PutRescue(archive.Rescue{Node: o.Record.Node, Kind: kind}, func() io.Reader { return io.NewSectionReader(f, 0, size) })
	return where, size, err
}

// find returns the path of a program, or "" if it is not installed.
func (m machine) find(program string) string {
	for _, dir := range []string{"usr/sbin", "usr/bin", "usr/local/sbin", "usr/local/bin", "sbin", "bin"} {
		if info, err := os.Stat(m.path(dir, program)); err == nil && info.Mode()&0o111 != 0 {
			return m.path(dir, program)
		}
	}
	return ""
}

// interfaces lists the network interfaces from which this machine can boot.
func interfaces() []rules.NIC {
	all, _ := net.Interfaces()
	var out []rules.NIC
	for _, i := range all {
		if len(i.HardwareAddr) != 6 {
			continue
		}
		nic := rules.NIC{MAC: i.HardwareAddr.String()}
		addresses, _ := i.Addrs()
		for _, a := range addresses {
			if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Is4() {
				nic.Addresses = append(nic.Addresses, p.Addr().String())
			}
		}
		if len(nic.Addresses) > 0 {
			out = append(out, nic)
		}
	}
	return out
}

// keepBootFiles stores the files for a network boot next to the ISO. Without xorriso, only the ISO is stored.
func (o *isoTask) keepBootFiles(ctx context.Context, s stores.Store, m machine, iso, scratch string) error {
	xorriso := m.find("xorriso")
	if xorriso == "" {
		return nil
	}
	if found, err := extractBootFiles(ctx, xorriso, iso, scratch); !found || err != nil {
		return err
	}
	for _, name := range []string{"kernel", "initrd"} {
		if _, _, err := o.keep(s, filepath.Join(scratch, name), name); err != nil {
			return err
		}
	}
	menu, err := os.ReadFile(scratch + "/menu")
	if err != nil {
		return err
	}
	o.Record.Words = rules.KernelWords(string(menu))
	record, err := json.Marshal(&o.Record)
	if err != nil {
		return err
	}
	if err := os.WriteFile(scratch+"/json", record, 0o600); err != nil {
		return err
	}
	if _, _, err = o.keep(s, scratch+"/json", "json"); err != nil || o.Signer == nil {
		return err
	}
	return signBootFiles(s, o.Signer, o.Record.Node, scratch)
}
