// Package smux serves a tree of objects through an SNMP agent that speaks SMUX (RFC 1227), such as snmpd on AIX.
//
// It implements the subset that a read-only tree needs: open, register, get and getnext. No input from the agent makes
// it panic or use more than a constant amount of memory.
package smux

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/snmp/mib"
)

// Tags of messages.
const (
	tagOpen       = 0x60
	tagClose      = 0x41
	tagRegister   = 0x62
	tagRegistered = 0x43
	tagGet        = 0xa0
	tagGetNext    = 0xa1
	tagAnswer     = 0xa2
	tagSet        = 0xa3
)

// Errors in our answers, as in SNMPv1.
const (
	errorNoSuchName = 2
	errorGeneral    = 5
)

const (
	patience   = 5 * time.Second // for the answer to our registration, and for one message to pass
	maxObjects = 1000            // in one answer
)

// Serve registers the tree with the agent on conn, calls attached, and answers requests from the tree that look
// returns, until the connection ends. It returns the reason why it ended.
func Serve(conn net.Conn, password string, look func() mib.Tree, attached func()) error {
	open := append(integer(0), identifier(mib.Root)...)
	open = append(open, element(tagString, []byte("Holdfast cluster status"))...)
	open = append(open, element(tagString, []byte(password))...)
	register := append(identifier(mib.Root), integer(-1)...) // the priority: the agent may choose
	register = append(register, integer(1)...)               // the objects can only be read
	if err := send(conn, append(element(tagOpen, open), element(tagRegister, register)...)); err != nil {
		return err
	}
	conn.SetReadDeadline(time.Now().Add(patience))
	in := bufio.NewReader(conn)
	for registered := false; ; {
		tag, body, err := readMessage(in)
		if err != nil {
			if !registered && errors.Is(err, io.EOF) {
				return errors.New("snmpd closed the connection at once: it does not know the password, or has no line for these objects")
			}
			return err
		}
		switch tag {
		case tagClose:
			return fmt.Errorf("snmpd closed the session: %s", reason(body))
		case tagRegistered:
			if len(body) == 0 || body[0] > 127 {
				return fmt.Errorf("snmpd refused to register %s", mib.Root)
			}
			if !registered {
				conn.SetReadDeadline(time.Time{})
				registered = true
				attached()
			}
		case tagGet, tagGetNext, tagSet:
			var t mib.Tree
			if tag != tagSet {
				t = look()
			}
			answer, err := respond(tag, body, t)
			if err != nil {
				return err
			}
			if err := send(conn, answer); err != nil {
				return err
			}
		}
	}
}

func send(conn net.Conn, b []byte) error {
	conn.SetWriteDeadline(time.Now().Add(patience))
	_, err := conn.Write(b)
	return err
}

// reason translates the number in a close message.
func reason(body []byte) string {
	reasons := []string{"it stops", "it does not support this version of SMUX", "it could not read a message", "it did not expect a message", "it has an internal error",
		"the password is wrong"}
	if len(body) != 1 || int(body[0]) >= len(reasons) {
		return "it gave no reason"
	}
	return reasons[body[0]]
}

// respond builds the answer to a request. It fails if the request is too malformed to answer.
func respond(tag byte, body []byte, t mib.Tree) ([]byte, error) {
	id, rest, err := takeTag(body, tagInteger)
	if err != nil {
		return nil, err
	}
	for range 2 { // in an answer these are the error and its index
		if _, rest, err = takeTag(rest, tagInteger); err != nil {
			return nil, err
		}
	}
	list, _, err := takeTag(rest, tagSequence)
	if err != nil {
		return nil, err
	}
	answer := func(code, place int32, list []byte) []byte {
		out := append(element(tagInteger, id), integer(code)...)
		out = append(out, integer(place)...)
		return element(tagAnswer, append(out, element(tagSequence, list)...))
	}
	var out []byte
	for left, place := list, int32(1); len(left) > 0; place++ {
		if place > maxObjects {
			return answer(errorGeneral, place, list), nil
		}
		var pair, name []byte
		if pair, left, err = takeTag(left, tagSequence); err != nil {
			return nil, err
		}
		if name, _, err = takeTag(pair, tagOID); err != nil {
			return nil, err
		}
		o, err := parseOID(name)
		if err != nil {
			return nil, err
		}
		found := t.Get(o)
		switch tag {
		case tagGetNext:
			found = t.Next(o, false)
		case tagSet:
			found = nil // no object can be set
		}
		if found == nil {
			return answer(errorNoSuchName, place, list), nil
		}
		out = append(out, element(tagSequence, append(identifier(found.Name), value(found)...))...)
	}
	return answer(0, 0, out), nil
}

func value(o *mib.Object) []byte {
	switch o.Kind {
	case mib.Integer:
		return integer(o.Number)
	case mib.Address:
		return element(tagAddress, o.Text)
	case mib.String:
	}
	return element(tagString, o.Text)
}
