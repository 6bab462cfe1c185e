package drbd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

const (
	queryLimit = 8 * time.Second
	// changeLimit allows for an attach, which reads the whole bitmap of a large disk.
	changeLimit = 5 * time.Minute

	fencingOn, fencingOff = "resource-and-stonith", "dont-care"
)

// The options of every mirror, as name=value.
var (
	// A dead peer is noticed within ping-int (seconds) + ping-timeout (tenths), and one whose disk hangs after timeout
	// (tenths) x ko-count. They are short, because the application waits meanwhile, and a stale copy soon catches up.
	netOptions = []string{"protocol=C", "ping-int=1", "ping-timeout=5", "timeout=9", "ko-count=2", "connect-int=1",
		"max-buffers=8000", "verify-alg=crc32c"}
	diskOptions = []string{"on-io-error=detach"}
	// With DRBD's defaults a copy beside a busy writer crawls at 250 KiB/s.
	rateOptions = []string{"c-plan-ahead=5", "c-fill-target=1M", "c-min-rate=20M", "c-max-rate=400M"}
	// Version 9 would promote whoever opens the device, and its own quorum knows nothing of the log.
	resourceOptions9 = []string{"auto-promote=no", "quorum=off"}
)

func flags(lists ...[]string) []string {
	out := slices.Concat(lists...)
	for i := range out {
		out[i] = "--" + out[i]
	}
	return out
}

// A kernel gives one mirrored disk's commands to DRBD. It decides nothing.
type kernel struct {
	*executor.Mirror
	host  *host
	scope executor.Scope
	// offered are the numbers in the holder's last invitation.
	offered numbers
}

// ResourceName returns DRBD's name for a mirrored disk. The prefix keeps it apart from resources that are not ours.
func ResourceName(disk string) string { return "holdfast-" + disk }

func (k kernel) resource() string { return ResourceName(k.Name) }

// run runs a command that changes something. It is recorded, so that the next daemon ends it.
func (k kernel) run(ctx context.Context, op, tool string, args ...string) error {
	return k.host.run(ctx, executor.Command{Scope: k.scope, Op: op, Args: args, Timeout: changeLimit}, tool).Err
}

func (k kernel) setup(ctx context.Context, op string, args ...string) error {
	return k.run(ctx, op, "drbdsetup", append([]string{op}, args...)...)
}

// setupPeer runs one of version 9's commands about the peer.
func (k kernel) setupPeer(ctx context.Context, op string, peer int, args ...string) error {
	return k.setup(ctx, op, append([]string{k.resource(), strconv.Itoa(peer)}, args...)...)
}

// query runs a command that changes nothing. Its output may contain the secret.
func (k kernel) query(ctx context.Context, tool string, args ...string) executor.Outcome {
	return k.host.run(ctx, executor.Command{Scope: k.scope, Op: "look", Args: args, Timeout: queryLimit, Unrecorded: true,
		Private: true, OutputLimit: 4 << 20}, tool)
}

// all returns the state of every resource, and the minors in use.
func (k kernel) all(ctx context.Context) (map[string]status, []int, error) {
	if version, err := k.host.version(); err != nil || version == "" {
		return nil, nil, err
	}
	out := k.query(ctx, "drbdsetup", "events2", "--now", "--statistics", "all")
	if out.Err != nil {
		return nil, nil, fmt.Errorf("read DRBD's state: %w", out.Err)
	}
	return parseEvents(out.Output)
}

func (k kernel) status(ctx context.Context) (status, error) {
	all, _, err := k.all(ctx)
	return all[k.resource()], err
}

// stillInStep reports whether a mirror that was in step still is, in the same role. Only version 8 has that in a file.
func (k kernel) stillInStep(seen status) bool {
	if !seen.mirrored() {
		return false
	}
	role := "Secondary"
	if seen.primary {
		role = "Primary"
	}
	text, _ := os.ReadFile(k.host.path("/proc/drbd"))
	for line := range strings.Lines(string(text)) {
		if w := strings.Fields(line); len(w) > 5 && w[0] == strconv.Itoa(seen.minor)+":" {
			return w[1] == "cs:Connected" && strings.HasPrefix(w[2], "ro:"+role+"/") && w[3] == "ds:UpToDate/UpToDate" && w[5][0] == 'r' // not suspended
		}
	}
	return false
}

// busyWith returns an error while one of these commands has not ended, so that it may still take effect.
func (k kernel) busyWith(ops ...string) error {
	if err := k.host.runner.Blocked(k.scope); err != nil {
		return err
	}
	for _, action := range k.host.runner.Unfinished(k.scope) {
		if slices.Contains(ops, action.Op) {
			return fmt.Errorf("drbdsetup %s is still running for mirrored disk %s", action.Op, k.Name)
		}
	}
	return nil
}

func (k kernel) loadModule(ctx context.Context) error {
	if version, err := k.host.version(); err != nil || version != "" {
		return err
	}
	if err := k.run(ctx, "modprobe", "modprobe", "drbd"); err != nil {
		return fmt.Errorf("load the kernel module drbd: %w", err)
	}
	return nil
}

// target names the resource in a change of its role.
func (k kernel) target(st status) string {
	if k.host.nine() {
		return k.resource()
	}
	return strconv.Itoa(st.minor)
}

func (k kernel) meta(ctx context.Context, minor int, op string, args ...string) error {
	return k.run(ctx, op, "drbdmeta", append([]string{"--force", strconv.Itoa(minor), k.host.metadataFormat(), k.Disk, "internal", op}, args...)...)
}

// freeMinor chooses a device number. Ports are unique among mirrored disks, and far above the numbers that people choose.
func (k kernel) freeMinor(ctx context.Context) (int, error) {
	_, used, err := k.all(ctx)
	minor := k.ListensOn()
	for slices.Contains(used, minor) {
		minor += 1 << 16
	}
	return minor, err
}

// createMetadata makes the disk an empty copy. The resource must be down.
func (k kernel) createMetadata(ctx context.Context) error {
	minor, err := k.freeMinor(ctx)
	if err != nil {
		return err
	}
	if k.host.nine() {
		return k.meta(ctx, minor, "create-md", "1") // one peer
	}
	return k.meta(ctx, minor, "create-md")
}

// up attaches the disk as a secondary without a connection. The resource must be down, and is down again after a failure.
func (k kernel) up(ctx context.Context, found *Metadata) error {
	if err := k.loadModule(ctx); err != nil {
		return err
	}
	if format := k.host.metadataFormat(); found.Format != format {
		return fmt.Errorf("%s has DRBD metadata of format %s, but the loaded module needs %s. Holdfast does not convert it; "+
			"install the version of the module that wrote it, and reboot", k.Disk, found.Format, format)
	}
	ids := k.numbersFor(found)
	minor, err := k.freeMinor(ctx)
	if err != nil {
		return err
	}
	if err := k.publish(minor, ids); err != nil {
		return err
	}
	if err := k.attach(ctx, minor, ids); err != nil {
		return errors.Join(fmt.Errorf("attach %s: %w", k.Disk, err), k.setup(ctx, "down", k.resource()))
	}
	return nil
}

func (k kernel) attach(ctx context.Context, minor int, ids numbers) error {
	resource, options := []string{k.resource()}, flags(diskOptions, rateOptions, []string{"fencing=" + fencingOn})
	if k.host.nine() {
		resource, options = append([]string{k.resource(), strconv.Itoa(ids.own)}, flags(resourceOptions9)...), flags(diskOptions)
	}
	if err := k.setup(ctx, "new-resource", resource...); err != nil {
		return err
	}
	if err := k.setup(ctx, "new-minor", k.resource(), strconv.Itoa(minor), "0"); err != nil {
		return err
	}
	if k.host.nine() {
		if err := k.addPeer(ctx, ids.peer); err != nil {
			return err
		}
	}
	if err := k.meta(ctx, minor, "apply-al"); err != nil {
		return err
	}
	return k.setup(ctx, "attach", append([]string{strconv.Itoa(minor), k.Disk, k.Disk, "internal"}, options...)...)
}

// addPeer describes the peer to version 9, without connecting.
func (k kernel) addPeer(ctx context.Context, peer int) error {
	own, other := k.endpoints()
	options := flags(netOptions, []string{"_name=" + peerHost, "fencing=" + fencingOn})
	if err := k.setupPeer(ctx, "new-peer", peer, options...); err != nil {
		return err
	}
	if err := k.setupPeer(ctx, "new-path", peer, endpoint(own, ":"), endpoint(other, ":")); err != nil {
		return err
	}
	return k.setupPeer(ctx, "peer-device-options", peer, append([]string{"0"}, flags(rateOptions)...)...)
}

// down removes a secondary from the kernel.
func (k kernel) down(ctx context.Context, st status) error {
	if !st.exists {
		return nil
	}
	if st.primary { // drbdsetup would demote it
		return fmt.Errorf("mirrored disk %s is primary on this node", k.Name)
	}
	if err := k.disconnect(ctx, st); err != nil {
		return err
	}
	return k.setup(ctx, "down", k.resource())
}

func (k kernel) setFencing(ctx context.Context, st status, policy string) error {
	if k.host.nine() {
		return k.setupPeer(ctx, "net-options", st.peerNumber, "--fencing="+policy)
	}
	return k.setup(ctx, "disk-options", strconv.Itoa(st.minor), "--fencing="+policy)
}

// renewPath gives version 9 the definition's addresses. The peer itself stays, so that no crash can leave a disk without one.
func (k kernel) renewPath(ctx context.Context, st status) error {
	now, err := k.endpointsInUse(ctx)
	own, other := k.endpoints()
	if err != nil || slices.Equal(now, []netip.AddrPort{own, other}) {
		return err
	}
	for path := range slices.Chunk(now, 2) {
		if err := k.setupPeer(ctx, "del-path", st.peerNumber, endpoint(path[0], ":"), endpoint(path[len(path)-1], ":")); err != nil {
			return err
		}
	}
	return k.setupPeer(ctx, "new-path", st.peerNumber, endpoint(own, ":"), endpoint(other, ":"))
}

// startVerify begins a comparison of the copies.
func (k kernel) startVerify(ctx context.Context, st status) error {
	if k.host.nine() {
		return k.setupPeer(ctx, "verify", st.peerNumber, "0", "--start=0")
	}
	return k.setup(ctx, "verify", strconv.Itoa(st.minor), "--start=0")
}

// disconnect cuts the connection, so that a primary on either side freezes.
func (k kernel) disconnect(ctx context.Context, st status) error {
	if st.alone() {
		return nil
	}
	if k.host.nine() {
		return k.setupPeer(ctx, "disconnect", st.peerNumber, "--force")
	}
	own, other := k.endpoints()
	if k.setup(ctx, "disconnect", endpoint(own, ":"), endpoint(other, ":"), "--force") == nil {
		return nil
	}
	// Version 8 knows a connection by its addresses. The definition's may have changed, or the connection has just ended.
	now, err := k.endpointsInUse(ctx)
	if err != nil || len(now) < 2 {
		return err
	}
	return k.setup(ctx, "disconnect", endpoint(now[1], ":"), endpoint(now[0], ":"), "--force")
}

// endpoints returns the connection's two ends according to the definition.
func (k kernel) endpoints() (own, peer netip.AddrPort) {
	at := func(address string) netip.AddrPort {
		ip, _ := netip.ParseAddr(address)                    // drbdsetup refuses an invalid one
		return netip.AddrPortFrom(ip, uint16(k.ListensOn())) //nolint:gosec // the definition's ports are valid
	}
	return at(k.Address), at(k.PeerAddress)
}

// endpoint writes an address with its family. The separator is a colon for drbdsetup, and a space in files.
func endpoint(at netip.AddrPort, separator string) string {
	if at.Addr().Is6() {
		return "ipv6" + separator + at.String()
	}
	return "ipv4" + separator + at.String()
}

var shownEndpoint = regexp.MustCompile(`\sipv[46] (\S+);`)

// endpointsInUse returns the ends of the kernel's connection, if it has one. Version 8 lists the peer's first.
func (k kernel) endpointsInUse(ctx context.Context) ([]netip.AddrPort, error) {
	out := k.query(ctx, "drbdsetup", "show", k.resource())
	if out.Err != nil {
		return nil, fmt.Errorf("drbdsetup show %s has failed with exit status %d", k.resource(), out.Exit)
	}
	var list []netip.AddrPort
	for _, m := range shownEndpoint.FindAllStringSubmatch(out.Output, -1) {
		at, err := netip.ParseAddrPort(m[1])
		if err != nil {
			return nil, fmt.Errorf("read the addresses of %s: %w", k.resource(), err)
		}
		list = append(list, at)
	}
	return list, nil
}

// moved reports whether the kernel's connection is not the one in the definition. It may then lead to another node.
func (k kernel) moved(ctx context.Context) (bool, error) {
	now, err := k.endpointsInUse(ctx)
	own, peer := k.endpoints()
	return !slices.Contains(now, own) || !slices.Contains(now, peer), err
}

// A host is this machine's programs and files.
type host struct {
	runner Runner
	root   string
}

func (h *host) path(name string) string { return filepath.Join(h.root, name) }

// tool finds one of the system's programs.
func (h *host) tool(name string) (string, error) {
	for _, dir := range []string{"/usr/sbin", "/usr/bin", "/sbin", "/bin"} {
		path := h.path(filepath.Join(dir, name))
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			return path, nil
		}
	}
	if strings.HasPrefix(name, "drbd") {
		return "", fmt.Errorf("the program %s is not installed on this node; install the package drbd-utils", name)
	}
	return "", fmt.Errorf("the program %s is not installed on this node", name)
}

func (h *host) run(ctx context.Context, c executor.Command, tool string) executor.Outcome {
	path, err := h.tool(tool)
	if err != nil {
		return executor.Outcome{Exit: -1, Err: err}
	}
	c.Path, c.Trusted = path, true
	out := h.runner.Run(ctx, c)
	if cause := complaint.FindString(out.Output); out.Exit > 0 && cause != "" { // the last line is often only advice
		out.Err = fmt.Errorf("%s %s: %q", tool, c.Op, cause)
	}
	return out
}

var complaint = regexp.MustCompile(`(Failure|State change failed): .*|open\(.*\) failed: .*|Device size would be truncated`)

// version returns that of the loaded module, or "" if it is not loaded.
func (h *host) version() (string, error) {
	text, err := os.ReadFile(h.path("/proc/drbd"))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if words := strings.Fields(string(text)); len(words) > 1 && words[0] == "version:" {
		return words[1], nil
	}
	return "", errors.Join(errors.New("cannot read DRBD's version from /proc/drbd"), err)
}

func (h *host) nine() bool {
	version, _ := h.version() // reading the status has reported a failure
	return version != "" && !strings.HasPrefix(version, "8.")
}

func (h *host) metadataFormat() string {
	if h.nine() {
		return "v09"
	}
	return "v08"
}
