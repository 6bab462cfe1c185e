package agentx

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/snmp/mib"
)

func at(ids ...uint32) mib.OID { return slices.Concat(mib.Root, ids) }

// small has one object of each kind.
func small() mib.Tree {
	return mib.Tree{{Name: at(1, 1, 0), Number: -5}, {Name: at(1, 2, 0), Kind: mib.String, Text: []byte("demo!")}, {Name: at(3, 1), Kind: mib.Address, Text: []byte{10, 0, 0, 1}}}
}

// ask makes a request for spans, with numbers in either order.
func ask(kind byte, order binary.ByteOrder, head []uint16, spans ...span) *message {
	m := &message{kind: kind}
	if order == binary.BigEndian {
		m.flags = flagBigEndian
	}
	for _, n := range head {
		m.body = append(m.body, 0, 0)
		order.PutUint16(m.body[len(m.body)-2:], n)
	}
	for _, s := range spans {
		for _, o := range []mib.OID{s.from, s.to} {
			include := byte(0)
			if s.include {
				include = 1
			}
			m.body = append(m.body, byte(len(o)), 0, include, 0)
			for _, n := range o {
				m.body = append(m.body, 0, 0, 0, 0)
				order.PutUint32(m.body[len(m.body)-4:], n)
			}
		}
	}
	return m
}

// show is an answer as text: its error, then each object.
func show(t *testing.T, b []byte) string {
	t.Helper()
	be := binary.BigEndian
	out := fmt.Sprint(be.Uint16(b[4:]))
	for b = b[8:]; len(b) > 0; {
		kind := be.Uint16(b)
		name, _, rest, err := takeOID(b[4:], be)
		if err != nil {
			t.Fatal(err)
		}
		out += " " + strings.TrimPrefix(name.String(), mib.Root.String())
		switch b = rest; kind {
		case valueInteger:
			out += fmt.Sprint("=", int32(be.Uint32(b)))
			b = b[4:]
		case valueString, valueAddress:
			n := int(be.Uint32(b))
			out += fmt.Sprintf("=%q", b[4:4+n])
			b = b[4+(n+3)/4*4:]
		case noSuchObject, noSuchInstance, endOfView:
			out += fmt.Sprint("!", kind)
		default:
			t.Fatalf("a value of type %d", kind)
		}
	}
	return out
}

func TestRespond(t *testing.T) {
	first, second, third := at(1, 1, 0), at(1, 2, 0), at(3, 1)
	for _, order := range []binary.ByteOrder{binary.BigEndian, binary.LittleEndian} {
		for _, w := range []struct {
			m    *message
			want string
		}{
			{ask(typeGet, order, nil, span{from: first}, span{from: at(1, 9, 0)}, span{from: third}), `0 .1.1.0=-5 .1.9.0!129 .3.1="\n\x00\x00\x01"`},
			{ask(typeGetNext, order, nil, span{from: mib.Root}), "0 .1.1.0=-5"},
			{ask(typeGetNext, order, nil, span{from: first}), `0 .1.2.0="demo!"`},
			{ask(typeGetNext, order, nil, span{from: first, include: true}), "0 .1.1.0=-5"},
			{ask(typeGetNext, order, nil, span{from: first, to: second}), "0 .1.1.0!130"},
			{ask(typeGetNext, order, nil, span{from: third}), "0 .3.1!130"},
			{ask(typeGetBulk, order, []uint16{1, 2}, span{from: first}, span{from: first}, span{from: second}),
				`0 .1.2.0="demo!" .1.2.0="demo!" .3.1="\n\x00\x00\x01" .3.1="\n\x00\x00\x01" .3.1!130`},
			{ask(typeGetBulk, order, []uint16{9, 9}, span{from: first}), `0 .1.2.0="demo!"`},
			{ask(typeGetBulk, order, []uint16{0, 0}, span{from: first}), "0"},
			{ask(typeGetBulk, order, nil), "266"},
			{ask(typeTestSet, order, nil), "17"},
			{ask(99, order, nil), "5"},
			{&message{kind: typeGet, flags: flagContext}, "262"},
			{&message{kind: typeGet, body: []byte{1, 0, 0, 0}}, "266"},
			{&message{kind: typeGet, body: make([]byte, 8*(maxObjects+1))}, "5"},
		} {
			if got := show(t, respond(w.m, small())); got != w.want {
				t.Errorf("type %d in %v is answered with %s, want %s", w.m.kind, order, got, w.want)
			}
		}
	}
	if got := show(t, respond(ask(typeGet, binary.BigEndian, nil, span{from: first}), nil)); got != "0 .1.1.0!128" {
		t.Errorf("without a daemon the answer is %s", got)
	}
	if got := respond(ask(typeGetBulk, binary.BigEndian, []uint16{0, 65535}, slices.Repeat([]span{{from: mib.Root}}, 300)...), small()); strings.Count(show(t, got), " ") != 900 {
		t.Errorf("an answer has %d objects", strings.Count(show(t, got), " "))
	}
}

// master acts as the agent during the handshake.
func master(t *testing.T, c net.Conn, failing byte, code uint16) {
	t.Helper()
	s := &session{conn: c}
	for _, kind := range []byte{typeOpen, typeRegister} {
		m, err := read(c)
		if err != nil || m.kind != kind {
			t.Errorf("instead of type %d came %+v, %v", kind, m, err)
			return
		}
		body := make([]byte, 8)
		if kind == failing {
			binary.BigEndian.PutUint16(body[4:], code)
		}
		if err := s.send(message{kind: typeResponse, session: 7, packet: m.packet, body: body}); err != nil {
			t.Error(err)
		}
		if kind == failing {
			return
		}
	}
}

func TestSessionEndsWhenPingIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		defer theirs.Close()
		asked, attached, ended := 0, false, make(chan error, 1)
		go func() {
			ended <- Serve(ours, func() mib.Tree { asked++; return small() }, func() { attached = true })
		}()
		master(t, theirs, 0, 0)
		s := &session{conn: theirs}
		get := ask(typeGet, binary.BigEndian, nil, span{from: at(1, 1, 0)})
		get.session, get.transaction, get.packet = 7, 8, 9
		if err := s.send(*get); err != nil {
			t.Fatal(err)
		}
		m, err := read(theirs)
		if err != nil || m.session != 7 || m.transaction != 8 || m.packet != 9 || show(t, m.body) != "0 .1.1.0=-5" {
			t.Errorf("the answer is %+v, %v", m, err)
		}
		begin := time.Now()
		m, err = read(theirs)
		if err != nil || m.kind != typePing || m.session != 7 || time.Since(begin) != idle {
			t.Errorf("after %v of silence came %+v, %v", time.Since(begin), m, err)
		}
		if err := s.send(message{kind: typeResponse, body: []byte{0, 0, 0, 0, 1, 1, 0, 0}}); err != nil { // 257: no such session
			t.Fatal(err)
		}
		if err := <-ended; err == nil || !strings.Contains(err.Error(), "does not know the session") || !attached || asked != 1 {
			t.Errorf("it ended with %v; attached: %v, asked %d times", err, attached, asked)
		}
	})
}

func TestSilentAgentEndsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		defer theirs.Close()
		ended := make(chan error, 1)
		go func() { ended <- Serve(ours, small, func() {}) }()
		master(t, theirs, 0, 0)
		if _, err := read(theirs); err != nil { // the ping
			t.Fatal(err)
		}
		if err := <-ended; err == nil || !strings.Contains(err.Error(), "timeout") {
			t.Errorf("it ended with %v", err)
		}
	})
}

func TestRefusals(t *testing.T) {
	for _, w := range []struct {
		kind byte
		code uint16
		want string
	}{{typeOpen, 256, "open a session: snmpd refused with the AgentX error 256"}, {typeRegister, 263, "another program has registered these objects"}} {
		synctest.Test(t, func(t *testing.T) {
			ours, theirs := net.Pipe()
			defer theirs.Close()
			ended := make(chan error, 1)
			go func() { ended <- Serve(ours, small, func() { t.Error("attached") }) }()
			master(t, theirs, w.kind, w.code)
			if err := <-ended; err == nil || !strings.Contains(err.Error(), w.want) {
				t.Errorf("it ended with %v, want %s", err, w.want)
			}
		})
	}
}

func TestReadRefuses(t *testing.T) {
	long := make([]byte, headerSize)
	long[0] = 1
	binary.LittleEndian.PutUint32(long[16:], maxBody+1)
	for want, b := range map[string][]byte{"version 2": append([]byte{2}, long[1:]...), "65537 bytes": long, "EOF": long[:5]} {
		if _, err := read(bytes.NewReader(b)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// Whatever an agent sends, the answer is well formed and of bounded size.
func FuzzRespond(f *testing.F) {
	for _, m := range []*message{ask(typeGet, binary.BigEndian, nil, span{from: at(1, 1, 0)}), ask(typeGetBulk, binary.LittleEndian, []uint16{1, 2}, span{from: at(1, 1, 0)}, span{from: mib.Root})} {
		f.Add(slices.Concat([]byte{1, m.kind, m.flags, 0}, make([]byte, 12), []byte{0, 0, 0, byte(len(m.body))}, m.body))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := read(bytes.NewReader(b))
		if err != nil {
			return
		}
		if out := respond(&m, small()); len(out) > 1<<20 || strings.Count(show(t, out), " ") > maxObjects {
			t.Errorf("an answer has %d bytes", len(out))
		}
	})
}
