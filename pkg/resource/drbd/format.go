package drbd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A Task is one node's part in formatting a mirrored disk.
type Task struct {
	// Source makes this copy the one that the other is filled from.
	Source bool `json:"source,omitempty"`
	// Keep leaves the disk's data, and its metadata if that is in use.
	Keep bool `json:"keep,omitempty"`
	// FileSystem is the type of the file system to create on the source, if any.
	FileSystem string `json:"file_system,omitempty"`
	// MountPoint decides the SELinux label of that file system.
	MountPoint string `json:"mount_point,omitempty"`
	// Digest is what Inspect has returned. A disk that has changed since is refused.
	Digest string `json:"digest,omitempty"`
}

// Inspect checks that the disk could be formatted, and returns what is on it. It loads the module, and writes to no disk.
func (x *Mirrors) Inspect(ctx context.Context, r executor.Resource, fileSystem string) (found Content, err error) {
	m := x.mirror(r)
	if err := x.Validate(ctx, r); err != nil {
		return found, err
	}
	if fileSystem != "" {
		if _, err := m.host.tool("mkfs." + fileSystem); err != nil {
			return found, err
		}
	}
	err = m.inTurn(ctx, func() error {
		if err := m.loadModule(ctx); err != nil {
			return err
		}
		st, err := m.status(ctx)
		if err != nil {
			return err
		}
		if found, err = m.inspect(ctx, st); err != nil {
			return err
		}
		return m.checkConfig(ctx)
	})
	return found, err
}

// MetadataFormat returns the format of metadata that this node's module reads.
func (x *Mirrors) MetadataFormat() string { return x.host.metadataFormat() }

func (m mirror) inspect(ctx context.Context, st status) (Content, error) {
	if st.primary {
		return Content{}, fmt.Errorf("mirrored disk %s is primary on this node", m.Name)
	}
	if !st.attached() {
		if err := m.system.Unused(ctx, m.Disk); err != nil {
			return Content{}, err
		}
	}
	c, err := readContent(m.Disk)
	if err != nil {
		return c, err
	}
	out := m.query(ctx, "blkid", append([]string{"-n", "nodrbd"}, ondisk.BlkidArgs(m.Disk)...)...)
	switch probe, err := ondisk.ParseBlkid(out.Output, out.Exit, out.Err); {
	case probe.Ambiguous:
		c.Holds, c.dataBytes = "the signatures of several kinds of data", 0
	case err != nil:
		return c, fmt.Errorf("see what is on %s: %w", m.Disk, err)
	case probe.Type != "" && c.Holds == "" || strings.HasSuffix(probe.Type, "raid_member"):
		c.Holds, c.dataBytes = "data of type "+probe.Type, 0
	case probe.TableType != "" && c.Holds == "":
		c.Holds = "a partition table"
	}
	if c.Metadata == nil || c.Metadata.New {
		if c.NoRoom, err = m.lackOfRoom(c); err != nil {
			return c, err
		}
	}
	if c.Holds == "" && !c.zeros {
		c.Holds = "data of an unknown kind"
	}
	return c, nil
}

// lackOfRoom says why metadata does not fit behind the disk's data, or returns "".
func (m mirror) lackOfRoom(c Content) (string, error) {
	need := MetadataBytes(c.Bytes)
	needs := fmt.Sprintf("DRBD needs the last %d KiB of %s", (need+1023)>>10, m.Disk)
	switch {
	case c.dataBytes > c.Bytes-need:
		return fmt.Sprintf("%s, but %s reaches into them. Enlarge the disk on both nodes by %d MiB (lvextend, without -r), or shrink the data",
			needs, c.Holds, (c.dataBytes+need-c.Bytes)>>20+2), nil
	case c.dataBytes > 0 || c.Metadata != nil:
		return "", nil
	case c.Holds != "":
		return fmt.Sprintf("%s, and Holdfast cannot tell where %s ends. Copy the data to a new mirrored disk instead", needs, c.Holds), nil
	}
	if blank, err := endIsBlank(m.Disk, c.Bytes); err != nil || blank {
		return "", err
	}
	return needs + ", but they are not blank. Enlarge the disk on both nodes, and fill the new part with zeros", nil
}

// Format carries out this node's part, and leaves the disk detached. The caller knows that no node holds the group.
func (x *Mirrors) Format(ctx context.Context, r executor.Resource, t Task) error {
	m := x.mirror(r)
	return m.inTurn(ctx, func() (err error) {
		defer func() {
			if err == nil { // the record was about what the disk had before
				_ = m.cluster.SetAttribute(m.group, m.Node, generationAttribute, nil)
			}
		}()
		st, err := m.status(ctx)
		if err != nil {
			return err
		}
		c, err := m.inspect(ctx, st)
		inUse := c.Metadata != nil && !c.Metadata.New
		switch {
		case err != nil:
			return err
		case t.Keep && inUse:
			return m.remove(ctx)
		case c.Digest != t.Digest:
			return fmt.Errorf("%s has changed since it was checked. Is it one disk that both nodes share? Each needs its own", m.Disk)
		case t.Keep && c.NoRoom != "":
			return errors.New(c.NoRoom)
		}
		if err := m.remove(ctx); err != nil {
			return err
		}
		if !t.Keep {
			if err := erase(m.Disk, c.Bytes); err != nil {
				return fmt.Errorf("erase %s: %w", m.Disk, err)
			}
		}
		if err := m.createMetadata(ctx); err != nil || !t.Source {
			return err
		}
		return m.makeSource(ctx, t)
	})
}

// makeSource declares a new copy up to date, which DRBD does only in a forced promotion, and creates the file system.
func (m mirror) makeSource(ctx context.Context, t Task) error {
	m.formatting.Store(true)
	defer m.formatting.Store(false)
	st, err := m.reattach(ctx, status{})
	if err != nil {
		return err
	}
	err = m.setup(ctx, "primary", m.target(st), "--force")
	if err == nil && t.FileSystem != "" {
		mkfs := executor.Command{Scope: m.scope, Op: "mkfs", Args: []string{deviceOf(st.minor)}}
		if out := m.host.run(ctx, mkfs, "mkfs."+t.FileSystem); out.Err != nil {
			err = fmt.Errorf("create a file system of type %s: %w", t.FileSystem, out.Err)
		} else {
			m.label(ctx, deviceOf(st.minor), t.MountPoint)
		}
	}
	ctx = context.WithoutCancel(ctx) // no primary may be left behind
	if failed := retry(ctx, func() (bool, error) { return true, m.setup(ctx, "secondary", m.target(st)) }); failed != nil {
		return errors.Join(err, failed)
	}
	return errors.Join(err, m.remove(ctx))
}

// label gives a new file system its SELinux label. Only confined services need one, so a failure is left to the
// verification.
func (m mirror) label(ctx context.Context, device, point string) {
	if point == "" || !fileattr.SELinuxEnabled() {
		return
	}
	c := executor.Command{Scope: m.scope, Op: "label", Args: fileattr.LabelArgs(device, point)}
	if out := m.host.run(ctx, c, "unshare"); out.Err != nil {
		m.log.Warn("the new file system has no SELinux label", "cause", out.Err.Error(), "output", out.LastLine())
	}
}
