package connections

import (
	"encoding/binary"
	"fmt"
	"net/netip"

	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
)

// rpcConnections reports this node's connections to another node.
const rpcConnections = "connections"

// maxPart bounds the connections in one message. Messages share the link with lease requests, which must not wait
// behind a long one.
const maxPart = 2000

// A message reports changes to the connections of one service IP. Within a run of the daemon, messages are numbered per
// receiver and address.
type message struct {
	Address string `json:"address"`
	Run     string `json:"run"`
	Number  uint64 `json:"number"`
	Whole   bool   `json:"whole,omitempty"` // this is the complete list
	Opened  ends   `json:"opened,omitempty"`
	Closed  ends   `json:"closed,omitempty"`
}

// An answer says whether the receiver needs the whole list, because it has missed something.
type answer struct {
	Again bool `json:"again,omitempty"`
}

// ends holds the client endpoints of connections, by the port of the service IP. Each takes 4 or 16 bytes for the
// address, matching the service IP, and 2 for the port.
type ends map[uint16][]byte

func pack(list []tcpconn.Conn) ends {
	if len(list) == 0 {
		return nil
	}
	out := ends{}
	for _, c := range list {
		port, client := c.Local().Port(), c.Remote()
		out[port] = binary.BigEndian.AppendUint16(append(out[port], client.Addr().AsSlice()...), client.Port())
	}
	return out
}

func (e ends) unpack(address netip.Addr) (out []tcpconn.Conn, err error) {
	size := address.BitLen() / 8
	for port, list := range e {
		if len(list)%(size+2) != 0 {
			return nil, fmt.Errorf("%d bytes are not a list of clients of %s", len(list), address)
		}
		for ; len(list) > 0; list = list[size+2:] {
			client, _ := netip.AddrFromSlice(list[:size])
			out = append(out, tcpconn.New(netip.AddrPortFrom(address, port), netip.AddrPortFrom(client, binary.BigEndian.Uint16(list[size:]))))
		}
	}
	return out, nil
}

// messages splits the changes of one address into messages.
func messages(m message, news changes) (out []message) {
	for {
		n := min(len(news.opened), maxPart)
		m.Opened, news.opened = pack(news.opened[:n]), news.opened[n:]
		n = min(len(news.closed), maxPart-n)
		m.Closed, news.closed = pack(news.closed[:n]), news.closed[n:]
		out = append(out, m)
		if len(news.opened)+len(news.closed) == 0 {
			return out
		}
		m.Whole = false
		m.Number++
	}
}
