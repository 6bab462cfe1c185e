package aix

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"syscall"
	"time"
)

// A Config says where one node's emulator keeps its state. It is stored next to the commands, as ConfigName.
type Config struct {
	Node   string `json:"node"`   // the host name if empty
	Shared string `json:"shared"` // directory for the state that the nodes share
	ODM    string `json:"odm"`    // directory for the state that survives a reboot
	Run    string `json:"run"`    // directory for the state that does not
	// Real creates real addresses and mounts in this machine's namespaces (a bind mount stands for the file system).
	// Without it they exist only in the state.
	Real bool `json:"real"`
	// BootFile holds this boot's id. If it is empty, an id is generated.
	BootFile string `json:"boot_file"`
	// Proc is the location of the machine's /proc if it has been moved, which hides it from daemons that should believe
	// they run on AIX.
	Proc string `json:"proc,omitempty"`
	// Devices is the node's own /dev, in which cfgmgr creates the disk devices.
	Devices string `json:"devices,omitempty"`
	// Root goes before the directories into which installp installs. Package scripts and notify methods get it as
	// HOLDFAST_ROOT.
	Root string `json:"root,omitempty"`
	// Level is the AIX level: "7.1", "7.2" or "7.3" (the default). Output layouts differ between levels.
	Level string `json:"level,omitempty"`
	// Answers overrides the default answers to Questions.
	Answers map[string]string `json:"answers,omitempty"`
}

// procDir is where the machine's /proc is.
var procDir = "/proc"

func (c Config) adopt() {
	if c.Proc != "" {
		procDir = c.Proc
	}
}

func proc(path ...string) string { return filepath.Join(append([]string{procDir}, path...)...) }

// before reports whether the configured level is older than the given one.
func (c Config) before(level string) bool { return c.Level != "" && c.Level < level }

// Reconfigure changes the configuration of the commands in a directory.
func Reconfigure(dir string, f func(c *Config)) error {
	var c Config
	path := filepath.Join(dir, ConfigName)
	if err := load(path, &c); err != nil {
		return err
	}
	f(&c)
	return save(path, c)
}

// ConfigName is the name of the configuration file next to the commands.
const ConfigName = "aixemu.json"

// Shared is the state that all nodes see.
type Shared struct {
	Disks  map[string]*Disk  `json:"disks"` // by PVID
	Groups map[string]*Group `json:"groups"`
	// Foreign lists the addresses that a host outside the cluster answers for (without Real).
	Foreign []string `json:"foreign,omitempty"`
	// Overlaps lists the faults that the storage itself has seen: a volume group varied on twice, or a file system
	// mounted twice.
	Overlaps []string `json:"overlaps,omitempty"`
	// OldData lists each varyon that took the stale half of a mirror for current.
	OldData []string `json:"old_data,omitempty"`
	// SlowSync keeps syncvg running for as long as it is set.
	SlowSync bool `json:"slow_sync,omitempty"`
}

// A Disk is a shared physical volume.
type Disk struct {
	Array  string     `json:"array,omitempty"`
	Status StatusArea `json:"status,omitzero"`

	Group   string   `json:"group,omitempty"` // VGID
	Missing []string `json:"missing,omitempty"`
	Reserve string   `json:"reserve,omitempty"` // the node that holds its reservation, of the kind that Policy names
	Policy  string   `json:"policy"`            // no_reserve, single_path, ...
	// Keys has the registered keys by node. WasTakenFrom is the node whose reservation was preempted.
	Keys         map[string]uint64 `json:"keys,omitempty"`
	WasTakenFrom string            `json:"was_taken_from,omitempty"`
	// Megabytes is the disk's size. If it is 0, partsOfDisk applies. Only a disk with a size has content and devices
	// (cfgmgr).
	Megabytes int64  `json:"megabytes,omitempty"`
	Pool      string `json:"pool,omitempty"` // its mirror pool
}

// A Group is a volume group as its disks describe it.
type Group struct {
	Name       string             `json:"name"` // its original name; other nodes may know it by another
	ID         string             `json:"id"`
	Timestamp  string             `json:"timestamp"`
	Quorum     bool               `json:"quorum"`
	Format     string             `json:"format,omitempty"` // original or big; empty if it is scalable
	Strict     string             `json:"strict,omitempty"` // of its mirror pools: on or super
	Encrypted  bool               `json:"encrypted,omitempty"`
	Concurrent bool               `json:"concurrent,omitempty"` // enhanced concurrent capable
	Volumes    map[string]*Volume `json:"volumes,omitempty"`
	// On lists the nodes that have it varied on: node -> boot.
	On map[string]string `json:"on,omitempty"`
	// Holder is the node recorded on the disks. varyonvg sets it, varyoffvg clears it, and a crash leaves it set.
	Holder string `json:"holder,omitempty"`
}

// A Volume is a logical volume.
type Volume struct {
	Type          string `json:"type"`            // jfs2, jfs2log
	Point         string `json:"point,omitempty"` // its mount point, as its label says
	Guard         bool   `json:"guard,omitempty"` // mount guard is switched on
	Held          string `json:"held,omitempty"`  // the node that has it mounted, according to the guard
	Dirty         bool   `json:"dirty,omitempty"`
	Unclean       bool   `json:"unclean,omitempty"` // log replay is not enough; it must be checked before mounting
	Broken        bool   `json:"broken,omitempty"`  // fsck -p cannot repair it
	Inline        bool   `json:"inline,omitempty"`  // its log is inline
	MountedBy     string `json:"mounted_by,omitempty"`
	MountBoot     string `json:"mount_boot,omitempty"`
	OpenRaw       bool   `json:"open_raw,omitempty"`       // a process has the raw device open
	Blocks        int64  `json:"blocks,omitempty"`         // of 512 bytes; defaultBlocks if 0
	Block         string `json:"block,omitempty"`          // what dd has written
	NoConsistency bool   `json:"no_consistency,omitempty"` // mirror write consistency is off
	// Copies has the PVIDs of each copy. If it is empty, one copy is spread over all disks of the volume group.
	Copies [][]string `json:"copies,omitempty"`
}

// An ODM is the state that a node keeps across reboots.
type ODM struct {
	Disks       map[string]string     `json:"disks"` // hdisk -> PVID
	Groups      map[string]*Known     `json:"groups"`
	FileSystems map[string]*Stanza    `json:"file_systems,omitempty"` // /etc/filesystems, by mount point
	Subsystems  map[string]*Subsystem `json:"subsystems,omitempty"`
	Inittab     []string              `json:"inittab,omitempty"`
	Notify      []string              `json:"notify,omitempty"`
	Aliases     map[string][]string   `json:"aliases,omitempty"`
	Locks       map[string]*Lock      `json:"locks,omitempty"` // volume group -> lock in the ODM
	Errors      []ErrorEntry          `json:"errors,omitempty"`
	Attributes  map[string]any        `json:"attributes,omitempty"`
	// Channels has the EtherChannels by device. The one named ent0 carries the interface en0.
	Channels map[string]*Channel `json:"channels,omitempty"`
	// MigrationScript is the script registered with drmgr.
	MigrationScript string `json:"migration_script,omitempty"`
	// Key is the PR_key_value of all disks that DiskKeys, by PVID, does not have.
	Key      uint64            `json:"key,omitempty"`
	DiskKeys map[string]uint64 `json:"disk_keys,omitempty"`
}

// Known is a volume group in a node's ODM.
type Known struct {
	ID        string   `json:"id"`
	Timestamp string   `json:"timestamp"`
	AutoOn    bool     `json:"auto_on"`
	Major     int      `json:"major"`
	Volumes   []string `json:"volumes,omitempty"`
}

// A Lock is the ODM lock of a volume group. Owner is 0 if its owner has died.
type Lock struct {
	Owner   int    `json:"owner"`
	Command string `json:"command"`
}

// A Stanza is an entry in /etc/filesystems.
type Stanza struct {
	Dev     string `json:"dev"`
	Log     string `json:"log,omitempty"`
	Mount   string `json:"mount"`
	Options string `json:"options,omitempty"`
	Vfs     string `json:"vfs"`
}

// A Subsystem is a subsystem's definition in SRC.
type Subsystem struct {
	Group   string `json:"group,omitempty"`
	Synonym string `json:"synonym,omitempty"`
	Path    string `json:"path"`
	Args    string `json:"args,omitempty"`
	Respawn bool   `json:"respawn,omitempty"`
	Signals bool   `json:"signals,omitempty"`
	Wait    int    `json:"wait"` // seconds from SIGTERM to SIGKILL, and the period of the limit on respawns
	Stdout  string `json:"stdout,omitempty"`
	Stderr  string `json:"stderr,omitempty"`
	Nice    string `json:"nice,omitempty"`
	Notify  string `json:"notify,omitempty"`
}

// An ErrorEntry is an entry in the error log.
type ErrorEntry struct {
	ID    string    `json:"id"`
	Label string    `json:"label"`
	Class string    `json:"class"`
	Type  string    `json:"type"`
	Name  string    `json:"name"`
	Text  string    `json:"text"`
	At    time.Time `json:"at"`
}

// Volatile is the state that a node loses when it goes down.
type Volatile struct {
	Status  map[string]StatusArea `json:"status,omitempty"`  // by VGID
	Syncing map[string]int        `json:"syncing,omitempty"` // volume group -> the process of syncvg

	Boot       string             `json:"boot"`
	On         map[string]string  `json:"on,omitempty"` // volume group -> active, passive, concurrent
	Mounts     []Mount            `json:"mounts,omitempty"`
	Interfaces []*Interface       `json:"interfaces,omitempty"`
	Exports    map[string]string  `json:"exports,omitempty"`
	Running    map[string]Process `json:"running,omitempty"` // subsystem -> its process
	Faults     []*Fault           `json:"faults,omitempty"`
	ARP        map[string]bool    `json:"arp,omitempty"` // without Real: addresses whose owner is known
	Busy       map[string][]int   `json:"busy,omitempty"`
	LVM        []string           `json:"lvm,omitempty"`        // LVM commands that run here, for ps
	SyncWidth  string             `json:"sync_width,omitempty"` // -P of the last syncvg
	Counter    int                `json:"counter,omitempty"`

	Respawns map[string][]time.Time `json:"respawns,omitempty"` // by subsystem
}

// A Process is a process that SRC has started.
type Process struct {
	PID    int    `json:"pid"`
	Status string `json:"status"` // active, stopping
}

// A Mount is one entry of the mount table.
type Mount struct {
	Node    string    `json:"node,omitempty"`
	Device  string    `json:"device"`
	Point   string    `json:"point"`
	Vfs     string    `json:"vfs"`
	Options string    `json:"options"`
	At      time.Time `json:"at"`
}

// An Interface is a network interface (without Real).
type Interface struct {
	Name      string   `json:"name"`
	Down      bool     `json:"down,omitempty"`
	NoLink    bool     `json:"no_link,omitempty"`
	Virtual   bool     `json:"virtual,omitempty"`
	Addresses []string `json:"addresses"` // CIDR
}

// A Fault makes a command fail.
type Fault struct {
	Command string `json:"command"`
	Arg     string `json:"arg,omitempty"`  // a substring of its arguments
	Mode    string `json:"mode"`           // slow, hang, hangchild, fail, late (fails after doing its work), lie, garbage
	Millis  int    `json:"millis"`         // for mode slow
	Exit    int    `json:"exit,omitempty"` // for mode fail
	Text    string `json:"text,omitempty"`
	Times   int    `json:"times,omitempty"` // 0 means always
}

// A World is one node's view of the state, opened for writing.
type World struct {
	Config Config
	Shared *Shared
	ODM    *ODM
	Run    *Volatile
	locks  []*os.File
}

// Open locks and reads the state. The locks are held until Close, and are always taken in the same order.
func Open(c Config) (*World, error) {
	w := &World{Config: c, Shared: &Shared{}, ODM: &ODM{}, Run: &Volatile{}}
	for _, dir := range []string{c.Shared, c.ODM, c.Run} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return nil, err
		}
		f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o644)
		if err == nil {
			err = lockFile(f)
		}
		if err != nil {
			w.unlock()
			return nil, err
		}
		w.locks = append(w.locks, f)
	}
	err := errors.Join(load(filepath.Join(c.Shared, "shared.json"), w.Shared), load(filepath.Join(c.ODM, "odm.json"), w.ODM),
		load(filepath.Join(c.Run, "run.json"), w.Run))
	if err != nil {
		w.unlock()
		return nil, err
	}
	w.fill()
	return w, nil
}

func (w *World) fill() {
	s, o, r := w.Shared, w.ODM, w.Run
	mk(&s.Disks)
	mk(&s.Groups)
	mk(&o.Disks)
	mk(&o.Groups)
	mk(&o.FileSystems)
	mk(&o.Subsystems)
	mk(&o.Locks)
	mk(&r.On)
	mk(&r.Exports)
	mk(&r.Running)
	mk(&r.ARP)
	mk(&r.Busy)
	if b, err := os.ReadFile(w.Config.BootFile); err == nil && r.Boot == "" {
		r.Boot = strings.TrimSpace(string(b))
	}
	if r.Boot == "" {
		r.Boot = fmt.Sprintf("%x", time.Now().UnixNano())
	}
}

func mk[K comparable, V any](m *map[K]V) {
	if *m == nil {
		*m = map[K]V{}
	}
}

// Close writes the state and releases the locks.
func (w *World) Close() error {
	err := errors.Join(save(filepath.Join(w.Config.Shared, "shared.json"), w.Shared),
		save(filepath.Join(w.Config.ODM, "odm.json"), w.ODM), save(filepath.Join(w.Config.Run, "run.json"), w.Run))
	w.unlock()
	return err
}

func (w *World) unlock() {
	for _, f := range w.locks {
		_ = f.Close() // this releases the lock
	}
	w.locks = nil
}

// Change opens, changes and closes the state of a node.
func Change(c Config, f func(w *World)) error {
	w, err := Open(c)
	if err != nil {
		return err
	}
	f(w)
	return w.Close()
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

// save writes a file only if it has changed, because a test runs thousands of commands and most only read.
func save(path string, from any) error {
	b, err := json.MarshalIndent(from, "", " ")
	if err != nil {
		return err
	}
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, b) {
		return nil
	}
	err = os.WriteFile(path+".new", b, 0o644)
	if err == nil {
		err = os.Rename(path+".new", path)
	}
	return err
}

// lockFile blocks until it has locked the file.
func lockFile(f *os.File) error {
	for {
		err := flock(f)
		if !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}

func keys[V any](m map[string]V) []string {
	out := make([]string, 0, len(m))
	for k := range m {
		out = append(out, k)
	}
	sort.Strings(out)
	return out
}
