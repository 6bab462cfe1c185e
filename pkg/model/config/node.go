package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// NodeFile is the path of the node file.
const NodeFile = "/etc/holdfast/node.yaml"

// A Node is the content of a node file: the settings local to this machine. Cluster-wide settings are in the cluster
// file instead.
type Node struct {
	// Name is the node's name in the cluster. It defaults to the name under which the node was created or joined.
	Name     string `json:"name"`
	StateDir string `json:"state_dir"` // default /var/lib/holdfast; must survive a reboot
	RunDir   string `json:"run_dir"`   // default /run/holdfast (/var/run/holdfast on AIX)
	LogDir   string `json:"log_dir"`   // default /var/log/holdfast (/var/hacmp on AIX)
	Port     int    `json:"port"`      // TCP, between agents; default 6191
	// GossipPort is used for both TCP and UDP. The default is 6192.
	GossipPort int `json:"gossip_port"`
	// VoterPort is the TCP port of the repository voter, on whichever node it runs. It defaults to 6194 and is the same
	// on all nodes. While a repository volume is being replaced, the voter of the new volume may use the next port.
	VoterPort int `json:"voter_port"`
	// Metrics is the address of the metrics listener; default 127.0.0.1:6193. It is empty if the file disables the
	// listener with "off".
	Metrics string `json:"metrics"`
	// Listen lists the local addresses on which the cluster port and the repository voter's port listen. Empty means
	// all.
	Listen []string `json:"listen"`
	// BootIDFile names a file with an identifier that changes at each boot. It defaults to the system's own.
	BootIDFile string `json:"boot_id_file"`
	LogLevel   string `json:"log_level"` // debug, info (default), warn, error
	// Audit names an additional destination for the audit log: syslog, which is the journal under systemd. If it is
	// empty, only LOG_DIR/adm/audit.log is written.
	Audit   string  `json:"audit"`
	Deadman Deadman `json:"deadman"`
	Access  Access  `json:"access"`
	// Programs lists the only directories and files from which the cluster may run programs on this node. If it is
	// empty, any program owned by root is allowed. File collections do not change files below these paths.
	Programs []string `json:"programs"`
	// System selects the executors that manage resources: linux or aix. It defaults to this machine's system.
	System string `json:"system"`
	// CommandDir is the only directory in which the AIX executors look for system commands. It defaults to their
	// standard locations on AIX. If System differs from the machine's own, the directory holds an emulator of the
	// commands.
	CommandDir string `json:"command_dir"`
	// SyncPartitions is how many partitions of a stale mirror AIX copies at once. 0 means the executors' default.
	SyncPartitions int `json:"sync_partitions"`
	// Loopback is for the self-test: the nodes of the cluster share 127.0.0.1 (package loopback).
	Loopback bool `json:"loopback"`
	// Witness makes the daemon a witness, which only votes. Deadman is ignored then, and Metrics defaults to off.
	Witness bool `json:"witness"`
}

// An Access lists who besides root may use this node's socket. An entry is a user name, or %group as in sudoers; view
// also accepts everyone. Each role includes the ones before it.
type Access struct {
	View    []string `json:"view"`    // see everything but secrets; default everyone
	Operate []string `json:"operate"` // move, start, stop, clear, verify; default %holdfast
	Admin   []string `json:"admin"`   // change the cluster; default nobody but root
	// Command lists who may run arbitrary commands on all nodes, if the cluster allows that at all; default nobody but
	// root. It is a separate right that no role includes, and it implies View.
	Command []string `json:"command"`
	// Groups has, by user or %group, the resource groups that it may operate without the role operate.
	Groups map[string][]string `json:"groups"`
}

// Everyone in Access.View means all users.
const Everyone = "everyone"

// A Deadman configures the mechanism that resets this node when its lease expires, and how the agent reaches it.
type Deadman struct {
	// Backend is watchdog (a device; the default on Linux), reboot, halt (the default on AIX), lab, or none. With none,
	// a node's silence proves nothing and the node is never reset; it is meant for trying out a single-node cluster.
	Backend string `json:"backend"`
	Device  string `json:"device"` // default /dev/watchdog for backend watchdog
	Socket  string `json:"socket"` // of the deadman; default RUN_DIR/deadman.sock
	// WatchdogTimeout is requested from the device at startup. Zero means the value in the cluster's profile.
	WatchdogTimeout time.Duration `json:"watchdog_timeout"`
}

// The values of Deadman.Backend.
const (
	BackendWatchdog = "watchdog"
	BackendReboot   = "reboot"
	BackendHalt     = "halt"
	BackendLab      = "lab"
	BackendNone     = "none"
)

// AuditSyslog is a value of Node.Audit.
const AuditSyslog = "syslog"

// The values of Node.System.
const (
	SystemLinux = "linux"
	SystemAIX   = "aix"
)

// OnAIX reports whether the node runs or emulates AIX.
func (n *Node) OnAIX() bool {
	return n.System == SystemAIX || n.System == "" && runtime.GOOS == SystemAIX
}

// places holds the defaults that differ between operating systems.
type places struct{ run, log, backend string }

func placesOf(aix bool) places {
	if aix { // AIX has no /run, and PowerHA logs to /var/hacmp
		return places{"/var/run/holdfast", "/var/hacmp", BackendHalt}
	}
	return places{"/run/holdfast", "/var/log/holdfast", BackendWatchdog}
}

// LoadNode reads a node file. A missing file at the default path yields the defaults; at any other path it is an error.
// Errors in the content are of type Faults.
func LoadNode(path string) (*Node, error) {
	data, err := readNode(path, path == NodeFile)
	if err != nil {
		return nil, err
	}
	return DecodeNode(path, data)
}

func readNode(path string, optional bool) ([]byte, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) && optional {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("open the node file: %w", err)
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, MaxFile+1))
	if err != nil {
		return nil, fmt.Errorf("read the node file: %w", err)
	}
	return data, nil
}

// CheckNodeFile refuses a node file that anyone but root or the current user can change, because the file defines who
// is an administrator.
func CheckNodeFile(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return nil // LoadNode reports the error, or uses the defaults
	}
	uid, gid := 0, 0
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		uid, gid = int(st.Uid), int(st.Gid)
	}
	switch mode := info.Mode().Perm(); {
	case uid != 0 && uid != os.Geteuid():
		return fmt.Errorf("the node file %s belongs to user %d, who could make anybody an administrator: run chown root %s", path, uid, path)
	case mode&0o002 != 0, mode&0o020 != 0 && gid != 0:
		return fmt.Errorf("others than root can change the node file %s (mode %04o), and make anybody an administrator: run chmod go-w %s", path, mode, path)
	}
	return nil
}

// DecodeNode parses a node file from memory; name identifies the file in faults. An empty file yields the defaults.
// Errors are of type Faults.
func DecodeNode(name string, data []byte) (*Node, error) { return decodeNode(name, data, "") }

// decodeNode is DecodeNode for the witness instance of that name, if it is not empty.
func decodeNode(name string, data []byte, instance string) (*Node, error) {
	r := newReport(name)
	n := &Node{}
	root, whole := read(r, data)
	if root != nil && root.kind != nullNode {
		r.places[""] = place{1, 1}
		r.fill(root, reflect.ValueOf(n).Elem(), "")
	}
	if whole && !r.spoiled[""] {
		n.keepEmptyLists(r)
		n.defaults(instance)
		r.problems("", n.validate())
	}
	if err := r.err(); err != nil {
		return nil, err
	}
	if n.Metrics == "off" {
		n.Metrics = ""
	}
	return n, nil
}

// keepEmptyLists distinguishes a key whose entries are all commented out from a missing key. Removing the last name
// from a role means nobody, not the default. Root keeps all rights, so this locks no administrator out.
func (n *Node) keepEmptyLists(r *report) {
	lists := map[string]*[]string{"access.view": &n.Access.View, "access.operate": &n.Access.Operate, "programs": &n.Programs}
	for key, list := range lists {
		if _, written := r.places[key]; written && *list == nil {
			*list = []string{}
		}
	}
}

// EmptyPrograms reports whether the file has a programs key without entries. An empty list imposes no restriction,
// because allowing no programs would prevent the node from fencing, and from monitoring and stopping its applications.
func (n *Node) EmptyPrograms() bool { return n.Programs != nil && len(n.Programs) == 0 }

func (n *Node) defaults(instance string) {
	def := func(p *string, v string) {
		if *p == "" {
			*p = v
		}
	}
	places := placesOf(n.OnAIX())
	if instance != "" {
		n.Witness = true
		def(&n.StateDir, filepath.Join("/var/lib", witnessDir, instance))
		def(&n.RunDir, filepath.Join(filepath.Dir(places.run), witnessDir, instance))
		def(&n.LogDir, filepath.Join("/var/log", witnessDir, instance))
	}
	if n.Witness { // several may share a machine, and one port
		def(&n.Metrics, "off")
	}
	def(&n.StateDir, "/var/lib/holdfast")
	def(&n.RunDir, places.run)
	def(&n.LogDir, places.log)
	def(&n.Metrics, "127.0.0.1:6193")
	if n.Access.View == nil {
		n.Access.View = []string{Everyone}
	}
	if n.Access.Operate == nil {
		n.Access.Operate = []string{"%holdfast"}
	}
	def(&n.LogLevel, "info")
	def(&n.Deadman.Backend, places.backend)
	def(&n.Deadman.Socket, filepath.Join(n.RunDir, "deadman.sock"))
	if n.Deadman.Backend == BackendWatchdog {
		def(&n.Deadman.Device, "/dev/watchdog")
	}
	n.Port = cmp.Or(n.Port, 6191)
	n.GossipPort = cmp.Or(n.GossipPort, 6192)
	n.VoterPort = cmp.Or(n.VoterPort, 6194)
}

// validate returns the problems of a node whose defaults are filled in.
func (n *Node) validate() []cluster.Problem {
	var out []cluster.Problem
	bad := func(path, want, format string, args ...any) {
		out = append(out, cluster.Problem{Path: path, Want: want, Text: fmt.Sprintf(format, args...)})
	}
	if n.Name != "" {
		if err := cluster.CheckName(n.Name); err != nil {
			bad("name", "", "the name %q is not allowed: %v", n.Name, err)
		}
	}
	for _, d := range []struct{ key, value string }{{"state_dir", n.StateDir}, {"run_dir", n.RunDir}, {"log_dir", n.LogDir},
		{"boot_id_file", n.BootIDFile}, {"command_dir", n.CommandDir}, {"deadman.socket", n.Deadman.Socket}, {"deadman.device", n.Deadman.Device}} {
		if d.value == "" {
			continue
		}
		if strings.ContainsFunc(d.value, func(c rune) bool { return c < ' ' }) || !filepath.IsAbs(d.value) || filepath.Clean(d.value) != d.value {
			bad(d.key, "an absolute path such as /var/lib/holdfast", "%q is not an absolute path, or has unnecessary parts", d.value)
		}
	}
	for i, d := range n.Programs {
		if strings.ContainsFunc(d, func(c rune) bool { return c < ' ' }) || !filepath.IsAbs(d) || filepath.Clean(d) != d || d == "/" {
			bad(fmt.Sprintf("programs[%d]", i), "as /opt/holdfast/scripts", "%q is not an absolute path in its shortest form", d)
		}
	}
	// A unix socket address is limited to 108 bytes on Linux and 1023 on AIX. Using one limit for both keeps node files
	// portable.
	if len(n.Deadman.Socket) > 100 && !n.Witness {
		bad("deadman.socket", "at most 100 characters", "the path has %d characters", len(n.Deadman.Socket))
	}
	if len(n.RunDir) > 80 {
		bad("run_dir", "at most 80 characters, because sockets are created there", "the path has %d characters", len(n.RunDir))
	}
	for _, p := range []struct {
		key  string
		port int
	}{{"port", n.Port}, {"gossip_port", n.GossipPort}, {"voter_port", n.VoterPort}, {"voter_port", n.VoterPort + 1}} {
		if p.port < 1 || p.port > 65535 {
			bad(p.key, "1 to 65535", "the port %d is not allowed", p.port)
		}
	}
	for _, p := range []int{n.VoterPort, n.VoterPort + 1} {
		if p == n.Port || p == n.GossipPort {
			bad("voter_port", "another port; the port after it must be free too", "the port %d is already in use", p)
		}
	}
	for _, a := range []struct {
		key  string
		list []string
	}{{"access.view", n.Access.View}, {"access.operate", n.Access.Operate}, {"access.admin", n.Access.Admin}, {"access.command", n.Access.Command},
		{"access.groups", slices.Sorted(maps.Keys(n.Access.Groups))}} {
		for i, who := range a.list {
			name := strings.TrimPrefix(who, "%")
			// Active Directory has groups such as "domain admins". Between names of users, a space is a forgotten comma.
			spaced := strings.Contains(name, " ") && (name == who || strings.TrimSpace(name) != name)
			if name == "" || len(name) > 64 || spaced || strings.ContainsAny(name, "\t:/,%") || who == Everyone && a.key != "access.view" {
				bad(fmt.Sprintf("%s[%d]", a.key, i), "the name of a user, or %group; everyone is possible in view only", "%q is not allowed", who)
			}
		}
	}
	if n.Port == n.GossipPort {
		bad("gossip_port", "another port, because gossip uses TCP too", "the port %d is already set as port", n.Port)
	}
	n.validateMetrics(bad)
	n.validateListen(bad)
	enum(bad, "system", n.System, "", SystemLinux, SystemAIX)
	if n.CommandDir != "" && n.System != SystemAIX {
		bad("command_dir", "leave it out, or use system: aix", "command_dir is for AIX only")
	}
	if n.SyncPartitions < 0 || n.SyncPartitions > 32 {
		bad("sync_partitions", "a number from 1 to 32", "syncvg cannot copy %d partitions at once", n.SyncPartitions)
	}
	enum(bad, "audit", n.Audit, "", AuditSyslog)
	enum(bad, "log_level", n.LogLevel, "debug", "info", "warn", "error")
	enum(bad, "deadman.backend", n.Deadman.Backend, BackendWatchdog, BackendReboot, BackendHalt, BackendLab, BackendNone)
	if w := n.Deadman.WatchdogTimeout; w != 0 && (w < time.Second || w > 10*time.Minute || w%time.Second != 0) {
		bad("deadman.watchdog_timeout", "1s to 10m, in whole seconds", "the time %v is not allowed", w)
	}
	if n.Deadman.Backend == BackendLab && n.Deadman.Device == "" {
		bad("deadman.device", "the socket of the lab's watchdog", "the backend lab needs a device")
	}
	return out
}

func (n *Node) validateMetrics(bad func(path, want, format string, args ...any)) {
	if n.Metrics == "off" {
		return
	}
	const want = "ADDRESS:PORT, for example 127.0.0.1:6193, or off"
	host, port, err := net.SplitHostPort(n.Metrics)
	p, portErr := strconv.Atoi(port)
	if err != nil || portErr != nil || p < 1 || p > 65535 {
		bad("metrics", want, "%q is not an address with a port", n.Metrics)
		return
	}
	if _, err := netip.ParseAddr(host); err != nil && host != "" && host != "localhost" {
		bad("metrics", want, "%q is not an IP address", host)
	}
	if p == n.Port || p == n.GossipPort || p == n.VoterPort || p == n.VoterPort+1 {
		bad("metrics", "another port", "the port %d is already used by the daemons", p)
	}
}

func (n *Node) validateListen(bad func(path, want, format string, args ...any)) {
	seen := map[netip.Addr]bool{}
	for i, s := range n.Listen {
		key := fmt.Sprintf("listen[%d]", i)
		a, err := netip.ParseAddr(s)
		switch {
		case err != nil:
			bad(key, "an IP address without a port, for example 10.1.1.1", "%q is not an IP address", s)
		case seen[a]:
			bad(key, "name each once", "%s is listed twice", s)
		}
		seen[a] = true
	}
}

func enum(bad func(path, want, format string, args ...any), key, value string, legal ...string) {
	if slices.Contains(legal, value) {
		return
	}
	bad(key, "one of "+strings.Join(legal, ", ")+cluster.DidYouMean(value, legal), "unknown value %q", value)
}
