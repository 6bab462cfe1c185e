package lvm

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"syscall"
)

// A Config says where one node's emulator keeps its state. It is stored next to the commands, as ConfigName.
type Config struct {
	Node   string `json:"node"`   // its name, which is its system id; empty if it has none
	Shared string `json:"shared"` // directory for the state that the nodes share
	Run    string `json:"run"`    // directory for the state lost when the node goes down; the fake sysfs is Run/sys
}

// ConfigName is the name of the configuration file next to the commands.
const ConfigName = "lvmemu.json"

// Sys returns the path of the node's fake sysfs.
func (c Config) Sys() string { return filepath.Join(c.Run, "sys") }

// Shared is the state that all nodes see.
type Shared struct {
	Groups map[string]*Group `json:"groups"`
	// Spare maps the path of each disk outside a volume group to what LVM finds on it, or "" if it is blank. Each has 1
	// GiB.
	Spare map[string]string `json:"spare,omitempty"`
	// Overlaps records each activation of a volume group that was active elsewhere.
	Overlaps []string `json:"overlaps,omitempty"`
}

// A Group is a volume group as its disks describe it.
type Group struct {
	UUID     string             `json:"uuid"`
	SystemID string             `json:"system_id"`
	Exported bool               `json:"exported,omitempty"`
	AutoOn   bool               `json:"auto_on,omitempty"`
	LockType string             `json:"lock_type,omitempty"`
	Disks    []*Disk            `json:"disks"`
	Volumes  map[string]*Volume `json:"volumes"`
	On       []string           `json:"on,omitempty"` // nodes on which it is active
	Unknown  []string           `json:"unknown,omitempty"`
	Free     int64              `json:"free,omitempty"` // bytes for new volumes
}

// A Disk is a physical volume.
type Disk struct {
	UUID    string   `json:"uuid"`
	Missing []string `json:"missing,omitempty"` // nodes that do not see it; "*" for all
	Path    string   `json:"path,omitempty"`    // set for a disk that was a spare
	// Unlisted lists the nodes that see the disk but do not have it in LVM's devices file.
	Unlisted []string `json:"unlisted,omitempty"`
}

// A Volume is a logical volume.
type Volume struct {
	Disks []int `json:"disks"`          // the disks that hold it
	Raid  bool  `json:"raid,omitempty"` // each disk has a full copy
	Skip  bool  `json:"skip,omitempty"` // skipped on activation
	// The following fields apply to volumes that the emulator has created.
	Tags  []string `json:"tags,omitempty"`
	Bytes int64    `json:"bytes,omitempty"`
	// Image is a file with the volume's content. While the volume is active it is a loop device, which can be mounted.
	Image  string `json:"image,omitempty"`
	Origin string `json:"origin,omitempty"` // of a snapshot
}

// Volatile is the state that a node loses when it goes down.
type Volatile struct {
	Next   int            `json:"next"`
	Active map[string]int `json:"active,omitempty"` // group/volume -> its device number
	Open   []string       `json:"open,omitempty"`   // group/volume
	// Devices are the loop devices of volumes with an image, by group/volume.
	Devices map[string]string `json:"devices,omitempty"`
	Faults  []*Fault          `json:"faults,omitempty"`
	Calls   []string          `json:"calls,omitempty"` // the calls that were meant to change something
	Old     bool              `json:"old,omitempty"`   // LVM is older than 2.03.12, so has no vg_autoactivation or devices file
}

// A Fault makes a command fail.
type Fault struct {
	Arg  string `json:"arg"`  // a substring of its name and arguments
	Mode string `json:"mode"` // hang, fail, lie, garbage, noise
	Text string `json:"text,omitempty"`
}

// A World is one node's view of the state, opened for writing.
type World struct {
	Config Config
	Shared *Shared
	Run    *Volatile
	lock   *os.File
	all    bool // the call scans all devices, not only those in the devices file
}

// Change opens, changes and closes the state of a node, under a lock.
func Change(c Config, f func(w *World)) error {
	w := &World{Config: c, Shared: &Shared{Groups: map[string]*Group{}}, Run: &Volatile{}}
	err := errors.Join(os.MkdirAll(c.Shared, 0o755), os.MkdirAll(c.Run, 0o755))
	if err == nil {
		w.lock, err = os.OpenFile(filepath.Join(c.Shared, "lock"), os.O_CREATE|os.O_RDWR, 0o644)
	}
	if err != nil {
		return err
	}
	defer w.lock.Close()
	for {
		if err = syscall.Flock(int(w.lock.Fd()), syscall.LOCK_EX); !errors.Is(err, syscall.EINTR) {
			break
		}
	}
	err = errors.Join(err, load(filepath.Join(c.Shared, "shared.json"), w.Shared), load(filepath.Join(c.Run, "run.json"), w.Run))
	if err != nil {
		return err
	}
	if w.Run.Active == nil {
		w.Run.Active = map[string]int{}
	}
	if w.Run.Devices == nil {
		w.Run.Devices = map[string]string{}
	}
	f(w)
	return errors.Join(save(filepath.Join(c.Shared, "shared.json"), w.Shared), save(filepath.Join(c.Run, "run.json"), w.Run), w.sysfs())
}

func load(path string, into any) error {
	b, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(b, into)
}

func save(path string, from any) error {
	b, err := json.MarshalIndent(from, "", " ")
	if err == nil {
		err = os.WriteFile(path+".new", b, 0o644)
	}
	if err == nil {
		err = os.Rename(path+".new", path)
	}
	return err
}

// sysfs builds the fake sysfs from the state. It does nothing on a node whose sysfs was removed.
func (w *World) sysfs() error {
	if _, err := os.Stat(filepath.Join(w.Config.Run, "blind")); err == nil {
		return os.RemoveAll(w.Config.Sys())
	}
	block := filepath.Join(w.Config.Sys(), "block")
	if err := os.MkdirAll(filepath.Join(block, "sda"), 0o755); err != nil {
		return err
	}
	have := map[string]bool{}
	for id, n := range w.Run.Active {
		group, volume, _ := strings.Cut(id, "/")
		dir := filepath.Join(block, fmt.Sprintf("dm-%d", n))
		have[filepath.Base(dir)] = true
		if _, err := os.Stat(dir); err == nil {
			continue
		}
		next := filepath.Join(w.Config.Sys(), "new-"+filepath.Base(dir)) // it appears atomically, so that no device listing sees it earlier
		uuid := "?"
		if g := w.Shared.Groups[group]; g != nil {
			uuid = g.UUID
		}
		err := errors.Join(os.MkdirAll(filepath.Join(next, "dm"), 0o755), os.MkdirAll(filepath.Join(next, "holders"), 0o755),
			os.WriteFile(filepath.Join(next, "dm", "name"), []byte(mapper(group, volume)+"\n"), 0o644),
			os.WriteFile(filepath.Join(next, "dm", "uuid"), []byte("LVM-"+strings.ReplaceAll(uuid, "-", "")+volume+"\n"), 0o644),
			os.WriteFile(filepath.Join(next, "dev"), []byte(w.number(id)+"\n"), 0o644), os.Rename(next, dir))
		if err != nil {
			return err
		}
	}
	all, err := os.ReadDir(block)
	for _, e := range all {
		if strings.HasPrefix(e.Name(), "dm-") && !have[e.Name()] {
			// It disappears atomically, as in the kernel's sysfs.
			gone := filepath.Join(w.Config.Run, "gone-"+e.Name())
			err = errors.Join(err, os.Rename(filepath.Join(block, e.Name()), gone), os.RemoveAll(gone))
		}
	}
	return err
}

func mapper(group, volume string) string {
	double := func(s string) string { return strings.ReplaceAll(s, "-", "--") }
	return double(group) + "-" + double(volume)
}

// sees reports whether a node sees a disk.
func (w *World) sees(d *Disk) bool {
	return !slices.Contains(d.Missing, w.Config.Node) && !slices.Contains(d.Missing, "*") && (w.all || !slices.Contains(d.Unlisted, w.Config.Node))
}

// lost counts the disks that the node does not see.
func (w *World) lost(g *Group) int {
	n := 0
	for _, d := range g.Disks {
		if !w.sees(d) {
			n++
		}
	}
	return n
}

// find returns the volume group if at least one of its disks is visible and known to LVM.
func (w *World) find(name string) *Group {
	g := w.Shared.Groups[name]
	if g == nil || w.lost(g) == len(g.Disks) || !w.all && slices.Contains(g.Unknown, w.Config.Node) {
		return nil
	}
	return g
}

// partial reports whether a volume has lost data because a disk is missing.
func (w *World) partial(g *Group, v *Volume) bool {
	lost := 0
	for _, i := range v.Disks {
		if !w.sees(g.Disks[i]) {
			lost++
		}
	}
	return lost > 0 && (!v.Raid || lost == len(v.Disks))
}

func keys[V any](m map[string]V) []string {
	out := make([]string, 0, len(m))
	for k := range m {
		out = append(out, k)
	}
	sort.Strings(out)
	return out
}
