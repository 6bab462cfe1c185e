package nim

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Facts are one machine's observations of a NIM master. Anything that could not be checked is in Missed, and never
// counts as good or bad.
type Facts struct {
	Master  string // its host name
	Here    bool   // this machine is the master
	Level   Level  // of the master
	Objects []Object
	Daemons map[string]bool   // whether they run, by name; on the master only
	Ports   map[string]error  // by "NAME PORT at HOST": nil if something answers
	Names   map[string]Name   // by host name
	Reads   map[string]error  // by file: a read by TFTP
	Mounts  map[string]error  // by directory: a mount over NFS
	Free    map[string]int64  // MiB, by location
	Boots   []string          // hosts in /etc/bootptab, if it was seen
	Missed  map[string]string // by subject: why it could not be checked

	Diskless map[string]DisklessFacts // by client
	SawBoots bool
}

// A Name holds the forward and reverse lookup of a host name.
type Name struct {
	Address string
	Back    []string // the address's name and aliases
	Err     error
}

// daemons lists the daemons that an installation needs on the master (IBM: NIM troubleshooting; ports and daemons in
// its firewall notes). inetd starts its own daemons when a request arrives.
var (
	daemons    = []string{"nimesis", "inetd", "portmap", "nfsd", "rpc.mountd"}
	subservers = []string{"bootps", "tftp"}
)

// Ports (samples of /etc/niminfo in public Ansible modules; IBM support 670427).
const (
	portTFTP     = 69
	portPortmap  = 111
	portNFS      = 2049
	portNIM      = 1058
	portRegister = 1059
	portShell    = 3901
)

func newFacts() *Facts {
	return &Facts{Daemons: map[string]bool{}, Ports: map[string]error{}, Names: map[string]Name{},
		Reads: map[string]error{}, Mounts: map[string]error{}, Free: map[string]int64{}, Missed: map[string]string{},
		Diskless: map[string]DisklessFacts{}}
}

// Look gathers all the facts that it can in about a minute.
func (m *Machine) Look(ctx context.Context) (*Facts, error) {
	f := newFacts()
	f.Here = m.IsMaster()
	var err error
	if f.Objects, err = m.Objects(ctx); err != nil {
		return nil, err
	}
	for i := range f.Objects {
		if o := &f.Objects[i]; o.Get("type") == TypeMaster {
			f.Master = o.Host()
		}
	}
	if f.Master == "" {
		return nil, errors.New("lsnim does not show a master with an interface. Set one up with clmgr add nim_master")
	}
	m.lookHere(ctx, f)
	m.lookDiskless(ctx, f)
	m.lookNames(ctx, f)
	m.lookPorts(ctx, f)
	m.lookBootImages(ctx, f)
	m.lookExports(ctx, f)
	return f, nil
}

// lookHere gathers the facts that only the master's own commands and files can provide.
func (m *Machine) lookHere(ctx context.Context, f *Facts) {
	if !f.Here {
		for _, what := range []string{"the daemons of the master", "the level of AIX on the master", "free room on the master", "old entries in the master's /etc/bootptab"} {
			f.Missed[what] = "only the master itself sees it"
		}
		return
	}
	for _, d := range daemons {
		m.daemon(ctx, f, d, "-s", d)
	}
	for _, d := range subservers {
		m.daemon(ctx, f, d, "-t", d)
	}
	text, err := m.query(ctx, "oslevel", "-s")
	if err == nil {
		f.Level, err = ParseLevel(text)
	}
	if err != nil {
		f.Missed["the level of AIX on the master"] = err.Error()
	}
	for i := range f.Objects {
		o := &f.Objects[i]
		if t := o.Get("type"); t != TypeSource && t != TypeSPOT && t != TypeImage || o.Get("server") != "master" {
			continue
		}
		where := o.Get("location")
		if free, err := m.free(ctx, where); err != nil {
			f.Missed["free room at "+where] = err.Error()
		} else {
			f.Free[where] = free
		}
	}
	m.lookBoots(f)
}

func (m *Machine) lookBoots(f *Facts) {
	table, err := os.ReadFile(filepath.Join(m.o.Root, "/etc/bootptab"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.Missed["/etc/bootptab"] = err.Error()
	} else {
		f.SawBoots = true
	}
	for line := range strings.Lines(string(table)) { // "host:bf=...:ip=...:" (IBM: obtaining the boot image from the server)
		if name, _, ok := strings.Cut(strings.TrimSpace(line), ":"); ok && name != "" && name[0] != '#' && name[0] != '.' {
			f.Boots = append(f.Boots, name)
		}
	}
}

// daemon queries the SRC. The answer has one line for the daemon, whose last word is its state. Any other output counts
// as no answer.
func (m *Machine) daemon(ctx context.Context, f *Facts, name string, args ...string) {
	text, err := m.query(ctx, "lssrc", args...)
	for line := range strings.Lines(text) {
		w := strings.Fields(line)
		if len(w) < 2 || w[0] != name {
			continue
		}
		switch w[len(w)-1] {
		case "active":
			f.Daemons[name] = true
			return
		case "inoperative":
			f.Daemons[name] = false
			return
		}
	}
	if err == nil {
		err = fmt.Errorf("lssrc says nothing about it")
	}
	f.Missed["the daemon "+name] = err.Error()
}

// free returns the free space of a file system in MiB, using df in POSIX format.
func (m *Machine) free(ctx context.Context, dir string) (int64, error) {
	text, err := m.query(ctx, "df", "-P", "-k", dir)
	if err != nil {
		return 0, err
	}
	lines := strings.Split(strings.TrimSpace(text), "\n")
	w := strings.Fields(lines[len(lines)-1])
	if len(lines) < 2 || len(w) < 6 {
		return 0, fmt.Errorf("df gives no numbers for %s", dir)
	}
	kib, err := strconv.ParseInt(w[3], 10, 64)
	return kib / 1024, err
}

// resolved matches the output of host: "NAME is ADDRESS, Aliases: A, B" (IBM: host).
var resolved = regexp.MustCompile(`^(\S+) is ([0-9a-fA-F.:]+?),?(?:\s+Aliases:\s*(.*))?$`)

// resolve uses the system's own command, which follows the system's order of name services.
func (m *Machine) resolve(ctx context.Context, name string) Name {
	text, err := m.query(ctx, "host", name)
	if err != nil {
		return Name{Err: err}
	}
	r := resolved.FindStringSubmatch(strings.TrimSpace(text))
	if r == nil {
		return Name{Err: fmt.Errorf("host %s answers %q", name, strings.TrimSpace(text))}
	}
	n := Name{Address: r[2]}
	back, err := m.query(ctx, "host", n.Address)
	if b := resolved.FindStringSubmatch(strings.TrimSpace(back)); err == nil && b != nil {
		n.Back = append([]string{b[1]}, strings.FieldsFunc(b[3], func(r rune) bool { return r == ',' || r == ' ' })...)
	}
	return n
}

// Clients returns the machines that NIM can install or initialise.
func (f *Facts) Clients() []*Object {
	var out []*Object
	for i := range f.Objects {
		if o := &f.Objects[i]; o.IsClient() {
			out = append(out, o)
		}
	}
	return out
}

func (m *Machine) lookNames(ctx context.Context, f *Facts) {
	f.Names[f.Master] = m.resolve(ctx, f.Master)
	for _, c := range f.Clients() {
		if c.Host() != "" {
			f.Names[c.Host()] = m.resolve(ctx, c.Host())
		}
	}
}

// lookPorts probes all ports concurrently, because a port that a firewall drops takes the whole timeout.
func (m *Machine) lookPorts(ctx context.Context, f *Facts) {
	var all sync.WaitGroup
	var mu sync.Mutex
	knock := func(what, host string, port int) {
		all.Go(func() {
			d := net.Dialer{Timeout: 5 * time.Second}
			c, err := d.DialContext(ctx, "tcp", m.o.Reach(host, port))
			if err == nil {
				_ = c.Close()
			}
			mu.Lock()
			defer mu.Unlock()
			f.Ports[fmt.Sprintf("%s (port %d) at %s", what, port, host)] = err
		})
	}
	knock("nimesis", f.Master, portNIM)
	knock("nimesis, for new clients,", f.Master, portRegister)
	knock("portmap", f.Master, portPortmap)
	knock("NFS", f.Master, portNFS)
	if f.Here {
		for _, c := range f.Clients() {
			if strings.HasPrefix(c.Get("connect"), "nimsh") && c.running() {
				knock("nimsh", c.Host(), portShell)
			}
		}
	} else {
		f.Missed["whether the master reaches nimsh on the clients"] = "only the master itself sees it"
	}
	all.Wait()
}

// lookBootImages reads the beginning of each SPOT's boot image. Its name is /tftpboot/SPOT.PLATFORM.NETWORK, as in
// spot_5200-08.chrp.mp.ent (terminal output on aix4admins.blogspot.com); NIM shows the suffix as if_supported
// (powercampus).
func (m *Machine) lookBootImages(ctx context.Context, f *Facts) {
	spots := 0
	for i := range f.Objects {
		o := &f.Objects[i]
		if o.Get("type") != TypeSPOT {
			continue
		}
		end := strings.ReplaceAll(strings.TrimSpace(o.Get("if_supported")), " ", ".")
		if spots++; end == "" || o.Get("server") != "master" {
			f.Missed["the boot image of "+o.Name] = "NIM does not show where it is"
			continue
		}
		file := path.Join("/tftpboot", o.Name+"."+end)
		f.Reads[file] = readFirstBlock(ctx, m.o.Reach(f.Master, portTFTP), file, m.o.Answer)
	}
	if spots == 0 {
		f.Missed["a read by TFTP"] = "there is no SPOT, and so no boot image"
	}
}

// lookExports mounts one exported directory. NIM exports a resource only to the clients to which it is allocated (IBM: allocate), so there
// is often none that this machine may mount.
func (m *Machine) lookExports(ctx context.Context, f *Facts) {
	const what = "a mount over NFS"
	text, err := m.query(ctx, "showmount", "-e", f.Master)
	if err != nil {
		f.Missed[what] = err.Error()
		return
	}
	f.Missed[what] = "the master exports nothing that every machine may mount. NIM exports a resource only while a client uses it"
	for line := range strings.Lines(text) {
		w := strings.Fields(line)
		if len(w) != 2 || w[0][0] != '/' || w[1] != "(everyone)" {
			continue
		}
		if os.Geteuid() != 0 && m.o.CommandDir == "" {
			f.Missed[what] = "only root can mount"
			return
		}
		delete(f.Missed, what)
		f.Mounts[w[0]] = m.tryMount(ctx, f.Master+":"+w[0])
		return
	}
}

func (m *Machine) tryMount(ctx context.Context, source string) error {
	dir, err := os.MkdirTemp("", "clmgr-nim-")
	if err != nil {
		return err
	}
	defer os.Remove(dir) // fails harmlessly if it is still mounted
	if _, err := m.query(ctx, "mount", "-o", "ro,soft,retry=1", source, dir); err != nil {
		return err
	}
	end, cancel := cleanup(ctx)
	defer cancel()
	_, err = m.query(end, "umount", dir)
	return err
}
