package aix

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The parsers take text as the commands print it with LC_ALL=C. They skip unknown lines, and fail if the output as a
// whole is malformed. Empty output is not a valid answer.

// A netif is one network interface as ifconfig -a and entstat show it.
type netif struct {
	name      string
	up        bool
	quorumOff bool // QUORUMLOSS: taken down by a cluster's quorum
	addresses []netip.Prefix
	link      linkState
	uplink    string // see parseUplink
}

type linkState int

const (
	linkUnknown linkState = iota
	linkUp
	linkDown
)

func (i *netif) usable() bool { return i.up && !i.quorumOff && i.link != linkDown }

func (i *netif) state() string {
	switch {
	case !i.up:
		return "is down"
	case i.quorumOff:
		return "is marked down for the loss of a cluster's quorum"
	case i.link == linkDown:
		return "has no link"
	}
	return "is up"
}

var interfaceLine = regexp.MustCompile(`^([a-z]+[0-9]+): flags=[0-9a-fx,]+<(.*)>`)

// parseIfconfig reads ifconfig -a.
func parseIfconfig(text string) ([]*netif, error) {
	var out []*netif
	for line := range strings.Lines(text) {
		if m := interfaceLine.FindStringSubmatch(line); m != nil {
			flags := strings.Split(m[2], ",")
			out = append(out, &netif{name: m[1], up: contains(flags, "UP"), quorumOff: contains(flags, "QUORUMLOSS")})
			continue
		}
		f := strings.Fields(line)
		if len(out) == 0 || len(f) < 2 || f[0] != "inet" && f[0] != "inet6" {
			continue
		}
		p, err := inetLine(f)
		if err != nil {
			return nil, fmt.Errorf("ifconfig: line %q: %w", strings.TrimSpace(line), err)
		}
		i := out[len(out)-1]
		i.addresses = append(i.addresses, p)
	}
	if len(out) == 0 {
		return nil, errors.New("ifconfig shows no interface")
	}
	return out, nil
}

// inetLine reads "inet A [netmask 0xM] ..." and "inet6 A[%scope]/P". An inet line may have no netmask: the address stands alone.
func inetLine(f []string) (netip.Prefix, error) {
	text := f[1]
	if f[0] == "inet6" {
		addr, bits, _ := strings.Cut(text, "/")
		addr, _, _ = strings.Cut(addr, "%")
		a, err := netip.ParseAddr(addr)
		if err != nil {
			return netip.Prefix{}, err
		}
		n, err := strconv.Atoi(bits)
		if err != nil {
			n = a.BitLen()
		}
		return checked(a, n)
	}
	a, err := netip.ParseAddr(text)
	if err != nil {
		return netip.Prefix{}, err
	}
	for i := 2; i+1 < len(f); i++ {
		if f[i] == "netmask" {
			m, err := strconv.ParseUint(strings.TrimPrefix(f[i+1], "0x"), 16, 32)
			if err != nil {
				return netip.Prefix{}, fmt.Errorf("netmask %q", f[i+1])
			}
			bits := 0
			for ; m&0x80000000 != 0; m = m << 1 & 0xffffffff {
				bits++
			}
			return checked(a, bits)
		}
	}
	return checked(a, a.BitLen())
}

func checked(a netip.Addr, bits int) (netip.Prefix, error) {
	p := netip.PrefixFrom(a, bits)
	if !p.IsValid() {
		return p, fmt.Errorf("prefix length %d", bits)
	}
	return p, nil
}

// parseEntstat parses entstat -d. An EtherChannel lists each of its adapters, and has a link if any of them has.
func parseEntstat(text string) linkState {
	state := linkUnknown
	for section := range strings.SplitSeq(text, "ETHERNET STATISTICS") {
		if adapter := parseAdapter(section); adapter != linkUnknown {
			state = better(state, adapter == linkUp)
		}
	}
	return state
}

// parseAdapter returns the link state of one adapter. Virtual Ethernet has no link of its own, and reports "LAN State:
// Operational" or "LAN state(14): LAN_OPERATIONAL" instead. With poll_uplink=yes it also reports the way out of its server.
// Only "Down" is certain there; parseUplink has the other words.
func parseAdapter(text string) linkState {
	state := linkUnknown
	for line := range strings.Lines(text) {
		key, value, ok := strings.Cut(line, ":")
		if !ok {
			continue
		}
		value = strings.TrimSpace(value)
		switch key = strings.ToLower(strings.TrimSpace(key)); {
		case key == "bridge status" && strings.EqualFold(value, "down"):
			return linkDown
		case key == "link status", key == "physical port link state", key == "physical port link status":
			state = better(state, value == "Up")
		case strings.HasPrefix(key, "lan state"):
			value = strings.ToLower(value)
			state = better(state, strings.Contains(value, "operational") && !strings.Contains(value, "not"))
		}
	}
	return state
}

const uplinkUp = "Up"

var bridgeStatus = regexp.MustCompile(`(?im)^[ \t]*Bridge Status[ \t]*:[ \t]*(\S+)`)

// parseUplink returns the best bridge status of the adapters in entstat -d, or "" if none polls its uplink.
func parseUplink(text string) (status string) {
	for _, m := range bridgeStatus.FindAllStringSubmatch(text, -1) {
		if strings.EqualFold(m[1], uplinkUp) {
			return uplinkUp
		}
		if status == "" || strings.EqualFold(status, "down") {
			status = m[1]
		}
	}
	return status
}

var byteCounts = regexp.MustCompile(`(?m)^Bytes:[ \t]*(\d+)[ \t]+Bytes:[ \t]*(\d+)`)

// parseTraffic reads the counters of entstat, which has what was sent in its left column. The first pair of an
// EtherChannel is that of the whole channel.
func parseTraffic(text string) (received, sent uint64, err error) {
	m := byteCounts.FindStringSubmatch(text)
	if m == nil {
		return 0, 0, errors.New("entstat shows no count of bytes")
	}
	if sent, err = strconv.ParseUint(m[1], 10, 64); err == nil {
		received, err = strconv.ParseUint(m[2], 10, 64)
	}
	return received, sent, err
}

func better(old linkState, up bool) linkState {
	if up || old == linkUp {
		return linkUp
	}
	return linkDown
}

var arpLine = regexp.MustCompile(`\(([0-9a-fA-F.:]+)(?:%\w+)?\) at (?:link#\d+ +)?(\S+)|^([0-9a-fA-F:]+)\S*\s+([0-9a-f]+:\S+)`)

// parseARP returns which host answered for which address. It parses arp -an, or ndp -an, which prints the interface
// before the hardware address.
func parseARP(text string) map[netip.Addr]string {
	out := map[netip.Addr]string{}
	for line := range strings.Lines(text) {
		m := arpLine.FindStringSubmatch(strings.TrimSpace(line))
		if m == nil {
			continue
		}
		if a, err := netip.ParseAddr(m[1] + m[3]); err == nil && strings.Count(m[2]+m[4], ":") == 5 {
			out[a] = m[2] + m[4]
		}
	}
	return out
}

// A vgInfo is the lsvg output for one volume group.
type vgInfo struct {
	name, id, state, permission, quorum string
	total, active, stale, open          int
	partition                           int // megabytes
	autoOn                              bool
	strict                              strictness
	enhanced                            bool   // Enhanced-Capable
	mode                                string // "Concurrent", or ""
}

// lsvgKeys are the keys in the second column of lsvg VG, ordered by length. A line is split where one of them begins,
// because values contain spaces too.
var lsvgKeys = []string{"MAX PPs per VG:", "VG IDENTIFIER:", "VG DESCRIPTORS:", "INFINITE RETRY:", "Auto-Concurrent:", "DISK BLOCK SIZE:",
	"Active Nodes:", "CRITICAL PVs:", "CRITICAL VG:", "BB POLICY:", "AUTO SYNC:", "TOTAL PPs:", "STALE PPs:", "FREE PPs:", "USED PPs:", "PP SIZE:", "MAX PVs:", "AUTO ON:", "QUORUM:"}

// parseLsvg reads lsvg VG.
func parseLsvg(text string) (*vgInfo, error) {
	v := map[string]string{}
	for line := range strings.Lines(text) {
		cut := len(line)
		for _, k := range lsvgKeys {
			if at := strings.Index(line, k); at > 0 && at < cut {
				cut = at
			}
		}
		for _, part := range []string{line[:cut], line[cut:]} {
			if key, value, ok := strings.Cut(part, ":"); ok {
				v[strings.TrimSpace(key)] = strings.TrimSpace(value)
			}
		}
	}
	g := &vgInfo{name: v["VOLUME GROUP"], id: v["VG IDENTIFIER"], state: v["VG STATE"], permission: v["VG PERMISSION"], quorum: v["QUORUM"],
		total: number(v["TOTAL PVs"]), active: number(v["ACTIVE PVs"]), stale: number(v["STALE PVs"]), open: number(v["OPEN LVs"]),
		partition: number(strings.TrimSuffix(v["PP SIZE"], " megabyte(s)")),
		autoOn:    v["AUTO ON"] == "yes", enhanced: v["Concurrent"] == "Enhanced-Capable", mode: v["VG Mode"],
		strict: strictness(v["MIRROR POOL STRICT"])}
	if g.name == "" || g.state == "" {
		return nil, errors.New("lsvg does not describe a volume group")
	}
	return g, nil
}

func number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		return -1
	}
	return n
}

// An lvInfo is one line of lsvg -l.
type lvInfo struct {
	name, kind, point string
	open, stale       bool
	logical, physical int // partitions
}

func (lv lvInfo) copies() int { return max(lv.physical, 0) / max(lv.logical, 1) }

// parseVolumes reads lsvg -l VG.
func parseVolumes(text string) []lvInfo {
	var out []lvInfo
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) < 6 || f[0] == "LV" {
			continue
		}
		for i := 2; i < len(f); i++ { // the state is the only field with a slash before the mount point
			state, sync, ok := strings.Cut(f[i], "/")
			if !ok || state != "open" && state != "closed" {
				continue
			}
			lv := lvInfo{name: f[0], kind: f[1], open: state == "open", stale: sync == "stale", logical: number(f[2]), physical: number(f[3])}
			if i+1 < len(f) && f[i+1] != "N/A" {
				lv.point = f[i+1]
			}
			out = append(out, lv)
			break
		}
	}
	return out
}

// A pvInfo is one line of lspv.
type pvInfo struct{ disk, pvid, group, state string }

// parseLspv reads lspv without arguments. The fourth column may be absent.
func parseLspv(text string) []pvInfo {
	var out []pvInfo
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) < 3 || isMessage(f[0]) {
			continue
		}
		p := pvInfo{disk: f[0], pvid: f[1], group: f[2]}
		if p.pvid == "none" {
			p.pvid = ""
		}
		if p.group == "None" {
			p.group = ""
		}
		if len(f) > 3 {
			p.state = f[3]
		}
		out = append(out, p)
	}
	return out
}

var messageID = regexp.MustCompile(`^[0-9]{4}-[0-9]{3,4}$`)

func isMessage(word string) bool { return messageID.MatchString(word) }

// A mounted is one entry of the mount table.
type mounted struct {
	node, device, point, vfs string
	options                  []string
}

var clock = regexp.MustCompile(`^[0-2][0-9]:[0-5][0-9]$`)

// parseMounts parses the output of mount without arguments. It works from the right, because columns overflow and the
// first may be empty.
func parseMounts(text string) ([]mounted, error) {
	var out []mounted
	ruled := false
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) > 0 && strings.HasPrefix(f[0], "-----") {
			ruled = true
			continue
		}
		if !ruled || len(f) == 0 {
			continue
		}
		m, err := mountLine(f)
		if err != nil {
			return nil, fmt.Errorf("mount: line %q: %w", strings.TrimSpace(line), err)
		}
		out = append(out, m)
	}
	if len(out) == 0 {
		return nil, errors.New("mount shows no file system")
	}
	return out, nil
}

// mountLine parses "[node] device point vfs Mon DD HH:MM [options]".
func mountLine(f []string) (mounted, error) {
	at := -1
	for i := len(f) - 1; i > 2; i-- {
		if clock.MatchString(f[i]) {
			at = i
			break
		}
	}
	if at < 5 {
		return mounted{}, errors.New("there is no date in it")
	}
	m := mounted{vfs: f[at-3], point: f[at-4]}
	switch rest := f[:at-4]; len(rest) {
	case 1:
		m.device = rest[0]
	case 2:
		m.node, m.device = rest[0], rest[1]
	default:
		return mounted{}, fmt.Errorf("%d words stand before the mount point", len(rest))
	}
	if at+1 < len(f) {
		m.options = strings.Split(f[at+1], ",")
	}
	return m, nil
}

// A subsystem is one row of lssrc.
type subsystem struct {
	name, status string
	pid          int
}

// parseLssrc parses lssrc -s NAME or -a. Group and PID may each be missing.
func parseLssrc(text string) []subsystem {
	var out []subsystem
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) < 2 || isMessage(f[0]) {
			continue
		}
		s := subsystem{name: f[0], status: f[len(f)-1]}
		switch s.status {
		case "active", "inoperative", "stopping", "starting", "warned":
		default:
			continue
		}
		for _, w := range f[1 : len(f)-1] {
			if n, err := strconv.Atoi(w); err == nil && n > 0 {
				s.pid = n
			}
		}
		out = append(out, s)
	}
	return out
}

// A stanza is a file system of /etc/filesystems, as lsfs -c shows it.
type stanza struct {
	device, point, vfs, options string
	auto                        bool  // it is mounted at boot
	blocks                      int64 // 512-byte blocks; 0 if unknown
}

// parseStanzas reads lsfs -c: #MountPoint:Device:Vfs:Nodename:Type:Size:Options:AutoMount:Acct.
func parseStanzas(text string) ([]stanza, error) {
	var out []stanza
	headed := false
	for line := range strings.Lines(text) {
		f := strings.Split(strings.TrimSpace(line), ":")
		switch {
		case f[0] == "#MountPoint":
			headed = true
		case len(f) < 8 || !strings.HasPrefix(f[0], "/"):
		default:
			blocks, _ := strconv.ParseInt(f[5], 10, 64) //nolint:errcheck // "--" where nobody knows
			out = append(out, stanza{point: f[0], device: f[1], vfs: f[2], options: strings.Join(optionsOf(f[6]), ","), auto: f[7] == "yes", blocks: blocks})
		}
	}
	if !headed {
		return nil, errors.New("lsfs does not list the file systems")
	}
	return out, nil
}

// parseExports reads exportfs without arguments: directory -> options.
func parseExports(text string) map[string]string {
	out := map[string]string{}
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) == 0 || !strings.HasPrefix(f[0], "/") {
			continue
		}
		out[f[0]] = strings.TrimPrefix(strings.Join(f[1:], " "), "-")
	}
	return out
}

// parseReservation reads devrsrv -c query: the reservation on the disk, and whether it is open here.
func parseReservation(text string) (state string, open bool) {
	for line := range strings.Lines(text) {
		key, value, ok := strings.Cut(line, ":")
		if !ok {
			continue
		}
		value = strings.TrimSpace(value)
		switch strings.TrimSpace(key) {
		case "Device Reservation State":
			state = value
		case "Device Open On Current Host?":
			open = value == "YES"
		}
	}
	return state, open
}

var userNumber = regexp.MustCompile(`\b([0-9]+)`)

// parseUsers parses fuser, which prints PIDs to one stream and letters to the other.
func parseUsers(text, point string) []int {
	text = strings.ReplaceAll(text, point, "")
	var out []int
	for _, m := range userNumber.FindAllString(text, 64) {
		if n, err := strconv.Atoi(m); err == nil && n > 0 {
			out = append(out, n)
		}
	}
	return out
}

func contains(list []string, s string) bool { return slices.Contains(list, s) }

// netmask formats a prefix length for ifconfig.
func netmask(bits int) string {
	var b [4]byte
	binary.BigEndian.PutUint32(b[:], ^uint32(0)<<(32-bits))
	return netip.AddrFrom4(b).String()
}
