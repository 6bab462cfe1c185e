package drbd

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// UseNine gives both machines version 9 of the module from their next boot. Its behaviour was read in the source of
// DRBD 9.2.19. The freeze and the generation that begins at a write were also seen with 9.2.21; its refusals were not.
func (p *Pair) UseNine() { p.do(func() { p.nine = true }) }

// A peering is the part of the kernel's state that only version 9 has.
type peering struct {
	number, peerNumber string // the latter is empty until new-peer
	// due means that the next write without the peer begins a generation.
	due bool
}

var (
	netOptions = "protocol ping-int ping-timeout timeout ko-count connect-int max-buffers verify-alg fencing shared-secret _name"
	knownNine  = map[string]string{"events2": "now statistics", "new-resource": "auto-promote quorum", "attach": "on-io-error", "new-peer": netOptions,
		"net-options": netOptions, "peer-device-options": "c-plan-ahead c-fill-target c-min-rate c-max-rate", "primary": "force", "disconnect": "force",
		"verify": "start", "connect": "discard-my-data"}
	argumentsNine = map[string]int{"events2": 1, "show": 1, "new-resource": 2, "new-minor": 3, "attach": 4, "new-peer": 2, "new-path": 4, "del-path": 4,
		"net-options": 2, "peer-device-options": 3, "primary": 1, "secondary": 1, "connect": 2, "disconnect": 2, "resume-io": 1, "down": 1, "verify": 3}
)

// setupNine plays what differs from version 8, and passes the rest on.
func (m *Machine) setupNine(op string, args []string, options map[string]string) (string, int) {
	switch {
	case op == "new-resource" && m.resource == nil:
		m.setup(op, args, options)
		m.number = args[1]
		return "", 0
	case slices.Contains([]string{"events2", "show", "new-resource", "new-minor", "attach", "resume-io", "down"}, op):
		return m.setup(op, args, options)
	case m.resource == nil || args[0] != m.name:
		return args[0] + ": Failure: (158) Unknown resource\n", 10
	case op == "primary" || op == "secondary":
		return m.device(op, options)
	case args[1] == m.number:
		return m.invalid("peer node id cannot be my own node id")
	case op == "new-peer" && m.peerNumber == "":
		m.peerNumber, op = args[1], "net-options"
	case args[1] != m.peerNumber || op == "new-peer":
		return m.invalid("unknown connection")
	}
	return m.setupPeer(op, args[2:], options)
}

func (m *Machine) invalid(why string) (string, int) {
	return m.name + ": Failure: (162) Invalid configuration request\nadditional info from kernel:\n" + why + "\n", 10
}

func (m *Machine) setupPeer(op string, args []string, options map[string]string) (string, int) {
	switch op {
	case "net-options":
		if policy, ok := options["fencing"]; ok {
			m.fencing = policy == "resource-and-stonith"
		}
		if secret, ok := options["shared-secret"]; ok {
			m.secret = secret
		}
	case "new-path":
		if m.local != "" {
			return m.invalid("the stand-in plays only one path")
		}
		m.local, m.remote = args[0], args[1]
	case "del-path":
		if m.connection != "StandAlone" || args[0] != m.local || args[1] != m.remote {
			return m.invalid("del path failed")
		}
		m.local, m.remote = "", ""
	case "connect":
		if m.connection != "StandAlone" || m.local == "" {
			return m.invalid("it has a connection, or no path")
		}
		_, m.discard = options["discard-my-data"]
		m.connection = "Connecting"
	case "disconnect":
		_, force := options["force"]
		m.disconnect(m.local, m.remote, force) // being alone already is no error
	case "verify":
		return m.device(op, options)
	}
	return "", 0
}

// claimMetadata writes the numbers at the first attach. It refuses other ones later, and has only one bitmap to give.
func (m *Machine) claimMetadata() bool {
	own, _ := strconv.Atoi(m.number)
	peer, _ := strconv.Atoi(m.peerNumber)
	if md := m.metadata(); md.numbered && (md.number != own || md.peerNumber != peer) {
		return false
	}
	m.change(func(md *metadata) { md.numbered, md.number, md.peerNumber = true, own, peer })
	return true
}

// Renumber gives a detached disk other numbers, as if it came from a DRBD device that was set up by hand.
func (m *Machine) Renumber(own, peer int) {
	m.pair.do(func() { m.change(func(md *metadata) { md.numbered, md.number, md.peerNumber = true, own, peer }) })
}

func (m *Machine) showNine() string {
	path := ""
	if m.local != "" {
		path = fmt.Sprintf("        path {\n            _this_host %s;\n            _remote_host %s;\n        }\n",
			strings.Replace(m.local, ":", " ", 1), strings.Replace(m.remote, ":", " ", 1))
	}
	return fmt.Sprintf("resource %q {\n    options {\n        auto-promote\tno;\n    }\n    _this_host {\n        node-id\t\t\t%s;\n    }\n"+
		"    connection {\n        _peer_node_id %s;\n%s    }\n}\n", m.name, m.number, m.peerNumber, path)
}

// The places in metadata of format v09.
const (
	magicNine                    = 0x8374026d
	numberAt, entriesAt, entries = 92, 112, 32
	entryBytes, unset            = 32, ^uint32(0)
	cleanLog                     = 0x80
)

func decodeNine(b []byte) metadata {
	be := binary.BigEndian
	flags := be.Uint32(b[56:])
	md := metadata{nine: true, current: be.Uint64(b[8:]), whole: flags&1 != 0, fresh: flags&16 != 0, unclean: flags&cleanLog == 0, primary: flags&2 != 0}
	for i := range entries {
		if entry := b[entriesAt+i*entryBytes:]; be.Uint32(entry[20:]) != unset {
			md.numbered, md.number, md.peerNumber = true, int(be.Uint32(b[numberAt:])), i
			md.parent, md.connected = be.Uint64(entry), be.Uint32(entry[16:])&1 != 0
		}
	}
	return md
}

func (md metadata) encodeNine(b []byte) {
	be, bit := binary.BigEndian, map[bool]uint32{true: 1}
	be.PutUint64(b[8:], md.current)
	be.PutUint32(b[56:], bit[md.whole]|bit[md.primary]<<1|bit[md.fresh]<<4|bit[!md.unclean]*cleanLog)
	be.PutUint32(b[60:], magicNine)
	be.PutUint32(b[numberAt:], unset)
	for i := range entries {
		be.PutUint32(b[entriesAt+i*entryBytes+20:], unset)
	}
	if md.numbered {
		entry := b[entriesAt+md.peerNumber*entryBytes:]
		be.PutUint32(b[numberAt:], uint32(md.number))
		be.PutUint64(entry, md.parent)
		be.PutUint32(entry[16:], bit[md.connected])
		be.PutUint32(entry[20:], 0)
	}
}
