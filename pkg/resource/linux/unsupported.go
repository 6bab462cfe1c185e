//go:build !linux

package linux

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// On other systems the executors exist, so that everything compiles, and refuse to do anything.

var errLinux = fmt.Errorf("the Linux executors for addresses, volume groups, file systems and exports: %w", executor.ErrNotSupported)

type refusing struct{ kind executor.Kind }

func (x refusing) Kind() executor.Kind                                    { return x.kind }
func (refusing) Validate(context.Context, executor.Resource) error        { return errLinux }
func (refusing) Probe(context.Context, executor.Resource) executor.Result { return refused() }
func (refusing) Start(context.Context, executor.Resource) executor.Result { return refused() }
func (refusing) Stop(context.Context, executor.Resource) executor.Result  { return refused() }

func refused() executor.Result {
	return executor.Result{Status: executor.Unknown, Detail: errLinux.Error(), Err: errLinux}
}

// Addresses is the executor of service or persistent addresses.
type Addresses struct{ refusing }

// NewServiceIP returns an executor that refuses everything on this system.
func NewServiceIP(AddressOptions) *Addresses { return &Addresses{refusing{executor.KindServiceIP}} }

// NewPersistentIP returns an executor that refuses everything on this system.
func NewPersistentIP(AddressOptions) *Addresses {
	return &Addresses{refusing{executor.KindPersistentIP}}
}

// Close does nothing.
func (*Addresses) Close() {}

// Announce is not supported on this system.
func (*Addresses) Announce(context.Context, executor.Resource) error { return errLinux }

// Ask is not supported on this system.
func Ask(context.Context, string, []netip.Prefix, []netip.Addr, time.Duration) (bool, error) {
	return false, errLinux
}

// Traffic is not supported on this system.
func Traffic(context.Context, string) (received, sent uint64, err error) { return 0, 0, errLinux }

// A Steerer does nothing on this system.
type Steerer struct{}

// NewSteerer returns a Steerer that refuses everything on this system.
func NewSteerer(*slog.Logger) *Steerer { return &Steerer{} }

// Steer is not supported on this system.
func (*Steerer) Steer([]string, []Detour) error { return errLinux }

// KeepSources is not supported on this system.
func KeepSources([]SourceNetwork) error { return errLinux }

// FileSystems is the executor of file systems.
type FileSystems struct{ refusing }

// NewFileSystem returns an executor that refuses everything on this system.
func NewFileSystem(FileSystemOptions) *FileSystems {
	return &FileSystems{refusing{executor.KindFileSystem}}
}

// AllFileSystems is the executor of all file systems of a volume group.
type AllFileSystems struct{ refusing }

// NewAllFileSystems returns an executor that refuses everything on this system.
func NewAllFileSystems(AllFileSystemsOptions) *AllFileSystems {
	return &AllFileSystems{refusing{executor.KindAllFileSystems}}
}

// RawDisks is the executor of disks that applications use directly.
type RawDisks struct{ refusing }

// NewRawDisk returns an executor that refuses everything on this system.
func NewRawDisk(RawDiskOptions) *RawDisks { return &RawDisks{refusing{executor.KindRawDisk}} }

// VolumeGroups is the executor of volume groups.
type VolumeGroups struct{ refusing }

// NewVolumeGroup returns an executor that refuses everything on this system.
func NewVolumeGroup(VolumeGroupOptions) *VolumeGroups {
	return &VolumeGroups{refusing{executor.KindVolumeGroup}}
}

// Exports is the executor of NFS exports.
type Exports struct{ refusing }

// NewExport returns an executor that refuses everything on this system.
func NewExport(ExportOptions) *Exports { return &Exports{refusing{executor.KindNFSExport}} }

// WatchLinks is not supported on this system.
func WatchLinks(context.Context) (<-chan LinkEvent, error) { return nil, errLinux }

// TestDirectories finds no disks on this system.
func (Directories) TestDirectories(context.Context, []string) []executor.DiskTest { return nil }

// EndlessQueuesBelow finds no disks on this system.
func (Directories) EndlessQueuesBelow(context.Context, executor.Resource, []string) []string {
	return nil
}
