package nim

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// StateName is the file next to the commands that holds the whole state.
const StateName = "nimemu.json"

// A State is a NIM master and its view of the network.
type State struct {
	Client  bool   // this machine is a client: it has nimclient, and queries its master
	Level   string // of this machine, as oslevel -s prints it
	Objects []*Object
	// Allocated lists the resources of each client.
	Allocated map[string][]string
	// Subsystems lists the running SRC subsystems, and Subservers those of inetd.
	Subsystems, Subservers []string
	Hosts                  map[string]string // names to addresses
	Back                   map[string]string // addresses to names, where these differ from Hosts; "" for no name
	Exports                map[string]string // directories to the hosts that may mount them
	FreeMiB                map[string]int64  // by directory; all others have 100000
	Mounts                 map[string]string // mount points to what is mounted there
	Busy                   map[string]int    // clients with a running operation, and for how many more lsnim calls; -1 for ever
	Running                []string          // clients that answer a ping
	Faults                 []*Fault
	Calls                  []string // all calls of commands that change something

	Name     string // of this machine, if it is a client
	Disks    []*Disk
	BootDisk string
	Mirrored bool              // rootvg is mirrored
	Fixes    []string          // labels of interim fixes that lock a fileset
	Updates  map[string]string // by directory: the level that its updates lead to

	Filesets   []string          // that installp has installed
	Interfaces map[string]string // their addresses

	dir string // of the commands
}

// An Object is a NIM object, with its attributes in the order in which lsnim prints them.
type Object struct {
	Name  string
	Attrs [][2]string
}

// Get returns an attribute's value.
func (o *Object) Get(name string) string {
	for _, a := range o.Attrs {
		if a[0] == name {
			return a[1]
		}
	}
	return ""
}

// Set changes an attribute or adds one.
func (o *Object) Set(name, value string) {
	for i := range o.Attrs {
		if o.Attrs[i][0] == name {
			o.Attrs[i][1] = value
			return
		}
	}
	o.Attrs = append(o.Attrs, [2]string{name, value})
}

// A Fault makes a command misbehave.
type Fault struct {
	Command, Arg string // the command, and words that must be among its arguments
	Mode         string // see suffer
	Text         string
	Exit         int
	Times        int // how many times; 0 means always
}

// Object looks up an object by name.
func (s *State) Object(name string) *Object {
	i := slices.IndexFunc(s.Objects, func(o *Object) bool { return o.Name == name })
	if i < 0 {
		return nil
	}
	return s.Objects[i]
}

// Add creates an object from pairs of names and values.
func (s *State) Add(name string, pairs ...string) *Object {
	o := &Object{Name: name}
	for i := 0; i+1 < len(pairs); i += 2 {
		o.Set(pairs[i], pairs[i+1])
	}
	s.Objects = append(s.Objects, o)
	return o
}

func (s *State) users(resource string) []string {
	var out []string
	for _, o := range s.Objects {
		if slices.Contains(s.Allocated[o.Name], resource) {
			out = append(out, o.Name)
		}
	}
	return out
}

// Change reads, modifies and writes the state of the commands in dir, under a lock.
func Change(dir string, f func(*State)) error {
	held, err := os.OpenFile(filepath.Join(dir, StateName+".lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	defer held.Close()
	if err := lock(held); err != nil {
		return err
	}
	path := filepath.Join(dir, StateName)
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	s := State{dir: dir}
	if err := json.Unmarshal(text, &s); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	f(&s)
	return save(path, &s)
}

func save(path string, s *State) error {
	text, err := json.MarshalIndent(s, "", " ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(path+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// Install creates a directory of commands: symbolic links to the program, and the state.
func Install(dir, program string, s *State) error {
	if err := os.MkdirAll(filepath.Join(dir, "etc"), 0o755); err != nil {
		return err
	}
	s.dir = dir
	for _, d := range s.Disks {
		if err := s.WriteDisk(d.Name, d.Data); err != nil {
			return err
		}
	}
	if err := s.link(program); err != nil {
		return err
	}
	return save(filepath.Join(dir, StateName), s)
}

// link creates the commands that this machine has.
func (s *State) link(program string) error {
	for name, c := range commands {
		if c.master && s.Client || c.client && !s.Client {
			continue
		}
		if err := os.Symlink(program, filepath.Join(s.dir, name)); err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
	}
	return nil
}

// Called reports whether the program was invoked as one of the commands.
func Called(argv0 string) bool {
	if _, ok := commands[filepath.Base(argv0)]; !ok {
		return false
	}
	_, err := os.Stat(filepath.Join(filepath.Dir(argv0), StateName))
	return err == nil
}

// Example returns a master with everything that an installation needs, and two clients. Its levels come from the pages
// that it is based on.
func Example() *State {
	s := &State{Level: "7300-02-02-2420",
		Subsystems: []string{"inetd", "nimesis", "portmap", "nfsd", "rpc.mountd"}, Subservers: []string{"bootps", "tftp"},
		Hosts: map[string]string{"aixnim": "10.1.1.9", "aix01": "10.1.1.1", "aix02": "10.1.1.2"}}
	s.Add("master", "class", "machines", "type", "master", "max_nimesis_threads", "20", "platform", "chrp", "netboot_kernel", "64",
		"if1", "net1 aixnim 0", "cable_type1", "N/A", "Cstate", "ready for a NIM operation", "prev_state", "ready for a NIM operation", "Mstate", "currently running")
	s.Add("net1", "class", "networks", "type", "ent", "Nstate", "ready for use", "net_addr", "10.1.1.0", "snm", "255.255.255.0")
	for _, name := range []string{"aix01", "aix02"} {
		s.Add(name, "class", "machines", "type", "standalone", "connect", "nimsh", "platform", "chrp", "netboot_kernel", "64", "if1", "net1 "+name+" 0",
			"cable_type1", "N/A", "Cstate", "ready for a NIM operation", "prev_state", "ready for a NIM operation", "Mstate", "currently running", "Cstate_result", "success")
	}
	s.Add("aix730202lpp", "class", "resources", "type", "lpp_source", "arch", "power", "Rstate", "ready for use", "prev_state", "unavailable for use",
		"location", "/export/nim/lpp_source/aix730202lpp", "simages", "yes", "alloc_count", "0", "server", "master")
	s.Add("aix730202spot", "class", "resources", "type", "spot", "plat_defined", "chrp", "Rstate", "ready for use", "prev_state", "verification is being performed",
		"location", "/export/nim/spot/aix730202spot/usr", "version", "7", "release", "3", "mod", "2", "oslevel_r", "7300-02", "oslevel_s", "7300-02-02-2420", "alloc_count", "0", "server", "master",
		"if_supported", "chrp.64 ent", "Rstate_result", "success")
	s.Add("aix01_sysb", "class", "resources", "type", "mksysb", "creation_date", "Wed Jul 20 00:17:25 2022", "source_image", "aix01", "arch", "power", "Rstate", "ready for use",
		"prev_state", "unavailable for use", "location", "/export/nim/mksysb/aix01_sysb", "version", "7", "release", "3", "mod", "2", "oslevel_r", "7300-02",
		"oslevel_s", "7300-02-01-2346", "alloc_count", "0", "server", "master")
	return s
}
