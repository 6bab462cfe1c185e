// Package agentx serves a tree of objects through an SNMP agent that speaks AgentX (RFC 2741), such as snmpd on Linux.
//
// It implements the subset that a read-only tree needs: open, register, get, getnext, getbulk and ping. No input from
// the agent makes it panic or use more than a constant amount of memory.
package agentx

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/snmp/mib"
)

// Types of messages.
const (
	typeOpen       = 1
	typeClose      = 2
	typeRegister   = 3
	typeGet        = 5
	typeGetNext    = 6
	typeGetBulk    = 7
	typeTestSet    = 8
	typeCleanupSet = 11
	typePing       = 13
	typeResponse   = 18
)

const (
	headerSize = 20
	maxBody    = 1 << 16          // of a message from the agent; SNMP's own messages are not longer
	idle       = 15 * time.Second // after this long without a request, check that the session still exists
	patience   = 5 * time.Second  // for one message to pass
	perAnswer  = 5                // seconds that the agent gives us for an answer

	flagContext   = 0x08
	flagBigEndian = 0x10
)

// A message is one packet of the protocol.
type message struct {
	kind, flags                  byte
	session, transaction, packet uint32
	body                         []byte
}

// order is the byte order of a message's numbers.
func (m *message) order() binary.ByteOrder {
	if m.flags&flagBigEndian != 0 {
		return binary.BigEndian
	}
	return binary.LittleEndian
}

// A session is one connection to the agent.
type session struct {
	conn   net.Conn
	in     *bufio.Reader
	id     uint32
	packet uint32
}

// Serve registers the tree with the agent on conn, calls attached, and answers requests from the tree that look
// returns, until the connection ends. It returns the reason why it ended.
func Serve(conn net.Conn, look func() mib.Tree, attached func()) error {
	s := &session{conn: conn, in: bufio.NewReader(conn)}
	open := appendString(appendOID([]byte{perAnswer, 0, 0, 0}, mib.Root, false), []byte("Holdfast cluster status"))
	if err := s.call(typeOpen, open); err != nil {
		return fmt.Errorf("open a session: %w", err)
	}
	if err := s.call(typeRegister, appendOID([]byte{perAnswer, 127, 0, 0}, mib.Root, false)); err != nil {
		return fmt.Errorf("register %s: %w", mib.Root, err)
	}
	attached()
	for {
		m, err := s.next()
		if err != nil {
			return err
		}
		switch m.kind {
		case typeClose:
			return errors.New("snmpd closed the session")
		case typeResponse: // to a ping
			if err := failure(&m); err != nil {
				return err
			}
		case typeCleanupSet: // has no answer
		default:
			var t mib.Tree
			if m.kind >= typeGet && m.kind <= typeGetBulk {
				t = look()
			}
			if err := s.send(message{kind: typeResponse, session: m.session, transaction: m.transaction, packet: m.packet, body: respond(&m, t)}); err != nil {
				return err
			}
		}
	}
}

// call sends a request of ours and waits for its answer.
func (s *session) call(kind byte, body []byte) error {
	s.packet++
	if err := s.send(message{kind: kind, session: s.id, packet: s.packet, body: body}); err != nil {
		return err
	}
	s.conn.SetReadDeadline(time.Now().Add(patience))
	m, err := read(s.in)
	if err != nil {
		return err
	}
	if m.kind != typeResponse {
		return fmt.Errorf("snmpd sent a message of type %d instead of an answer", m.kind)
	}
	if err := failure(&m); err != nil {
		return err
	}
	s.id = m.session
	return nil
}

// failure returns the error in the agent's answer to our request, if any.
func failure(m *message) error {
	if len(m.body) < 8 {
		return errShort
	}
	switch code := m.order().Uint16(m.body[4:]); code {
	case 0:
		return nil
	case 257:
		return errors.New("snmpd does not know the session any more")
	case 263:
		return errors.New("another program has registered these objects")
	default:
		return fmt.Errorf("snmpd refused with the AgentX error %d", code)
	}
}

func (s *session) send(m message) error {
	out := []byte{1, m.kind, flagBigEndian, 0}
	for _, n := range []uint32{m.session, m.transaction, m.packet, uint32(len(m.body))} {
		out = binary.BigEndian.AppendUint32(out, n)
	}
	s.conn.SetWriteDeadline(time.Now().Add(patience))
	_, err := s.conn.Write(append(out, m.body...))
	return err
}

// next waits for a message. An agent may forget a session without closing the connection, so it is asked now and then.
func (s *session) next() (message, error) {
	for asked := false; ; asked = true {
		s.conn.SetReadDeadline(time.Now().Add(idle))
		_, err := s.in.Peek(1)
		if err == nil {
			break
		}
		if asked || !errors.Is(err, os.ErrDeadlineExceeded) {
			return message{}, err
		}
		s.packet++
		if err := s.send(message{kind: typePing, session: s.id, packet: s.packet}); err != nil {
			return message{}, err
		}
	}
	s.conn.SetReadDeadline(time.Now().Add(patience))
	return read(s.in)
}

// read takes one message from the agent.
func read(in io.Reader) (message, error) {
	var h [headerSize]byte
	if _, err := io.ReadFull(in, h[:]); err != nil {
		return message{}, err
	}
	if h[0] != 1 {
		return message{}, fmt.Errorf("snmpd speaks version %d of AgentX, not 1", h[0])
	}
	m := message{kind: h[1], flags: h[2]}
	order := m.order()
	m.session, m.transaction, m.packet = order.Uint32(h[4:]), order.Uint32(h[8:]), order.Uint32(h[12:])
	size := order.Uint32(h[16:])
	if size > maxBody {
		return message{}, fmt.Errorf("snmpd sent a message of %d bytes; at most %d are expected", size, maxBody)
	}
	m.body = make([]byte, size)
	_, err := io.ReadFull(in, m.body)
	return m, err
}
