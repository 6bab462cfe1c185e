package agentx

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/tools/snmp/mib"
)

// Errors in our answers.
const (
	errorGeneral     = 5
	errorNotWritable = 17
	errorContext     = 262
	errorParse       = 266
)

// Types of values, and the markers for an absent value.
const (
	valueInteger   = 2
	valueString    = 4
	valueAddress   = 64
	noSuchObject   = 128
	noSuchInstance = 129
	endOfView      = 130
)

const maxObjects = 1000 // in one answer

var errShort = errors.New("the message is too short")

// A span is the range in which the agent looks for an object: from one name up to but excluding another. An empty end
// means no limit.
type span struct {
	from, to mib.OID
	include  bool
}

// respond makes the body of the answer to a message.
func respond(m *message, t mib.Tree) []byte {
	out := make([]byte, 8)
	fail := func(code uint16) []byte {
		binary.BigEndian.PutUint16(out[4:], code)
		binary.BigEndian.PutUint16(out[6:], 1)
		return out[:8]
	}
	switch {
	case m.kind == typeTestSet:
		return fail(errorNotWritable)
	case m.kind < typeGet || m.kind > typeGetBulk:
		return fail(errorGeneral)
	case m.flags&flagContext != 0:
		return fail(errorContext)
	}
	body, alone, times := m.body, maxObjects, 1
	if m.kind == typeGetBulk {
		if len(body) < 4 {
			return fail(errorParse)
		}
		alone, times, body = int(m.order().Uint16(body)), int(m.order().Uint16(body[2:])), body[4:]
	}
	spans, err := parse(body, m.order())
	switch {
	case err != nil:
		return fail(errorParse)
	case len(spans) > maxObjects:
		return fail(errorGeneral)
	}
	alone = min(alone, len(spans))
	for _, s := range spans[:alone] {
		if m.kind == typeGet {
			out = appendGet(out, t, s.from)
		} else {
			out = appendNext(out, t, &s)
		}
	}
	rest := spans[alone:]
	if len(rest) > 0 {
		times = min(times, (maxObjects-alone)/len(rest))
	}
	for range times {
		for i := range rest {
			out = appendNext(out, t, &rest[i])
		}
	}
	return out
}

// parse reads the list of spans.
func parse(b []byte, order binary.ByteOrder) ([]span, error) {
	var out []span
	for len(b) > 0 {
		var s span
		var err error
		if s.from, s.include, b, err = takeOID(b, order); err != nil {
			return nil, err
		}
		if s.to, _, b, err = takeOID(b, order); err != nil {
			return nil, err
		}
		out = append(out, s)
	}
	return out, nil
}

func takeOID(b []byte, order binary.ByteOrder) (o mib.OID, include bool, rest []byte, err error) {
	if len(b) < 4 || len(b) < 4+4*int(b[0]) {
		return nil, false, nil, errShort
	}
	n := int(b[0])
	if n > mib.MaxLength {
		return nil, false, nil, errors.New("an object identifier is too long")
	}
	if b[1] != 0 { // short for internet and this number
		o = mib.OID{1, 3, 6, 1, uint32(b[1])}
	}
	for i := range n {
		o = append(o, order.Uint32(b[4+4*i:]))
	}
	return o, b[2] != 0, b[4+4*n:], nil
}

func appendGet(out []byte, t mib.Tree, name mib.OID) []byte {
	if o := t.Get(name); o != nil {
		return appendObject(out, o)
	}
	if len(t) == 0 {
		return appendAbsent(out, name, noSuchObject)
	}
	return appendAbsent(out, name, noSuchInstance)
}

// appendNext appends the first object of a span, and advances the span past it.
func appendNext(out []byte, t mib.Tree, s *span) []byte {
	o := t.Next(s.from, s.include)
	if o == nil || len(s.to) > 0 && slices.Compare(o.Name, s.to) >= 0 {
		return appendAbsent(out, s.from, endOfView)
	}
	s.from, s.include = o.Name, false
	return appendObject(out, o)
}

func appendAbsent(out []byte, name mib.OID, kind uint16) []byte {
	return appendOID(append(binary.BigEndian.AppendUint16(out, kind), 0, 0), name, false)
}

func appendObject(out []byte, o *mib.Object) []byte {
	kind := uint16(valueString)
	switch o.Kind {
	case mib.Integer:
		kind = valueInteger
	case mib.Address:
		kind = valueAddress
	case mib.String:
	}
	out = appendAbsent(out, o.Name, kind)
	if o.Kind == mib.Integer {
		return binary.BigEndian.AppendUint32(out, uint32(o.Number))
	}
	return appendString(out, o.Text)
}

func appendOID(out []byte, o mib.OID, include bool) []byte {
	flag := byte(0)
	if include {
		flag = 1
	}
	out = append(out, byte(len(o)), 0, flag, 0)
	for _, n := range o {
		out = binary.BigEndian.AppendUint32(out, n)
	}
	return out
}

// appendString appends a string, padded to a multiple of four bytes.
func appendString(out, s []byte) []byte {
	out = append(binary.BigEndian.AppendUint32(out, uint32(len(s))), s...)
	return append(out, make([]byte, -len(s)&3)...)
}
