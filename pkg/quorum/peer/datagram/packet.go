package datagram

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// maxBody bounds requests and answers. A longer packet has so many fragments that a bad link would lose one of them.
const maxBody = 16 << 10

// purpose is signed with each packet, so that its signature is good for nothing else.
const purpose = "holdfast-datagram/1\x00"

type kind string

const (
	kindRequest kind = "q"
	kindAnswer  kind = "a"
	kindTicket  kind = "t" // the request was not served, because its ticket is not valid
)

// A packet is sent as its fields in this order, followed by the sender's certificate and signature. Each has its length
// before it, in two bytes, big-endian.
type packet struct {
	kind         kind
	epoch        string
	from, to     string
	id           string // random, and the same in all packets of one call
	ticket       string // of the called node
	method, body string
}

func (p *packet) fields() []*string {
	return []*string{(*string)(&p.kind), &p.epoch, &p.from, &p.to, &p.id, &p.ticket, &p.method, &p.body}
}

var errMalformed = errors.New("malformed packet")

func appendFields(b []byte, fields ...*string) []byte {
	for _, f := range fields {
		b = append(binary.BigEndian.AppendUint16(b, uint16(len(*f))), *f...)
	}
	return b
}

func readFields(b []byte, fields ...*string) error {
	for _, f := range fields {
		if len(b) < 2 {
			return errMalformed
		}
		end := 2 + int(binary.BigEndian.Uint16(b))
		if len(b) < end {
			return errMalformed
		}
		*f, b = string(b[2:end]), b[end:]
	}
	return nil
}

// sign completes a packet of this node, and returns its bytes.
func (c *Calls) sign(p packet) ([]byte, error) {
	if len(p.body) > maxBody {
		return nil, fmt.Errorf("the message has %d bytes, but at most %d fit", len(p.body), maxBody)
	}
	p.epoch, p.from = c.epoch, c.node
	text := appendFields(nil, p.fields()...)
	certificate, signature, err := c.member.Sign(slices.Concat([]byte(purpose), text))
	if err != nil {
		return nil, err
	}
	return appendFields(text, new(string(certificate)), new(string(signature))), nil
}

// open accepts only what a member of this epoch has signed for this node.
func (c *Calls) open(b []byte) (p packet, err error) {
	var certificate, signature string
	if err := readFields(b, append(p.fields(), &certificate, &signature)...); err != nil {
		return p, err
	}
	if p.epoch != c.epoch || p.to != c.node {
		return p, errors.New("it is meant for another node or epoch")
	}
	return p, c.member.Verify(p.from, []byte(certificate), appendFields([]byte(purpose), p.fields()...), []byte(signature))
}
