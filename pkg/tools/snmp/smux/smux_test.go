package smux

import (
	"bufio"
	"bytes"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ha/holdfast/pkg/tools/snmp/mib"
)

func at(ids ...uint32) mib.OID { return slices.Concat(mib.Root, ids) }

// small has one object of each kind.
func small() mib.Tree {
	return mib.Tree{{Name: at(1, 1, 0), Number: -5}, {Name: at(1, 2, 0), Kind: mib.String, Text: []byte("demo")}, {Name: at(3, 1, 300, math.MaxUint32), Kind: mib.Address, Text: []byte{10, 0, 0, 1}}}
}

// question is the body of a request with the id 77.
func question(names ...mib.OID) []byte {
	var list []byte
	for _, n := range names {
		list = append(list, element(tagSequence, append(identifier(n), 5, 0))...)
	}
	return slices.Concat(integer(77), integer(0), integer(0), element(tagSequence, list))
}

// show formats an answer as text: the error and its index, then each object.
func show(t *testing.T, b []byte) string {
	t.Helper()
	must := func(body, rest []byte, err error) ([]byte, []byte) {
		if err != nil {
			t.Fatalf("%v in %x", err, b)
		}
		return body, rest
	}
	all, _ := must(takeTag(b, tagAnswer))
	_, rest := must(takeTag(all, tagInteger))
	code, rest := must(takeTag(rest, tagInteger))
	place, rest := must(takeTag(rest, tagInteger))
	list, _ := must(takeTag(rest, tagSequence))
	out := fmt.Sprint(code, place)
	for len(list) > 0 {
		var pair []byte
		pair, list = must(takeTag(list, tagSequence))
		name, value := must(takeTag(pair, tagOID))
		o, err := parseOID(name)
		if err != nil {
			t.Fatal(err)
		}
		out += fmt.Sprintf(" %s=%x", strings.TrimPrefix(o.String(), mib.Root.String()), value)
	}
	return out
}

func TestRespond(t *testing.T) {
	for _, w := range []struct {
		tag  byte
		body []byte
		want string
	}{
		{tagGet, question(at(1, 1, 0), at(1, 2, 0)), "[0] [0] .1.1.0=0201fb .1.2.0=040464656d6f"},
		{tagGetNext, question(mib.Root), "[0] [0] .1.1.0=0201fb"},
		{tagGetNext, question(at(1, 2, 0)), "[0] [0] .3.1.300.4294967295=40040a000001"},
		{tagGet, question(at(1, 1, 0), at(1, 1, 1)), "[2] [2] .1.1.0=0500 .1.1.1=0500"},
		{tagGetNext, question(at(3, 2)), "[2] [1] .3.2=0500"},
		{tagSet, question(at(1, 1, 0)), "[2] [1] .1.1.0=0500"},
	} {
		out, err := respond(w.tag, w.body, small())
		if err != nil {
			t.Fatal(err)
		}
		if got := show(t, out); got != w.want {
			t.Errorf("%x is answered with %s, want %s", w.body, got, w.want)
		}
	}
	for _, bad := range [][]byte{nil, {2, 1}, question()[:6], append(question()[:9], 0x30, 2, 0x30, 5), append(question()[:9], 0x30, 4, 0x30, 2, 6, 0)} {
		if out, err := respond(tagGet, bad, small()); err == nil {
			t.Errorf("%x is answered with %x", bad, out)
		}
	}
}

func TestNumbers(t *testing.T) {
	for n, want := range map[int32]string{0: "020100", 127: "02017f", 128: "02020080", -1: "0201ff", -129: "0202ff7f", math.MaxInt32: "02047fffffff", math.MinInt32: "020480000000"} {
		if got := fmt.Sprintf("%x", integer(n)); got != want {
			t.Errorf("%d is %s, want %s", n, got, want)
		}
	}
	for _, n := range []int{0, 127, 128, 255, 256, 65535, 65536} {
		if _, body, rest, err := take(element(tagString, make([]byte, n))); err != nil || len(body) != n || len(rest) != 0 {
			t.Errorf("%d bytes come back as %d and %d: %v", n, len(body), len(rest), err)
		}
	}
	for _, bad := range [][]byte{{}, {0x2b, 0x81}, {0x90, 0x80, 0x80, 0x80, 0x80, 0x00}, make([]byte, 200)} {
		if o, err := parseOID(bad); err == nil {
			t.Errorf("%x is read as %s", bad, o)
		}
	}
}

// serve acts as a master that answers the registration with one message and then sends another.
func serve(t *testing.T, messages ...[]byte) (attached bool, answer string, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		ended := make(chan error, 1)
		go func() { ended <- Serve(ours, "secret", small, func() { attached = true }) }()
		in := bufio.NewReader(theirs)
		open, body, rerr := readMessage(in)
		register, _, rerr2 := readMessage(in)
		if rerr != nil || rerr2 != nil || open != tagOpen || register != tagRegister || !bytes.HasSuffix(body, []byte("\x04\x06secret")) {
			t.Errorf("it begins with %x %x and %x", open, body, register)
		}
		for _, m := range messages {
			if _, werr := theirs.Write(m); werr != nil {
				t.Error(werr)
			}
			if m[0] == tagGet {
				tag, b, rerr := readMessage(in)
				if rerr != nil {
					t.Error(rerr)
				}
				answer = show(t, element(tag, b))
			}
		}
		theirs.Close()
		err = <-ended
	})
	return attached, answer, err
}

func TestServe(t *testing.T) {
	registered := element(tagRegistered, []byte{0})
	for _, w := range []struct {
		messages [][]byte
		attached bool
		want     string
	}{
		{nil, false, "does not know the password"},
		{[][]byte{element(tagClose, []byte{5})}, false, "the password is wrong"},
		{[][]byte{element(tagClose, []byte{99})}, false, "no reason"},
		{[][]byte{element(tagRegistered, []byte{255})}, false, "refused to register"},
		{[][]byte{registered}, true, "EOF"},
		{[][]byte{registered, element(tagClose, []byte{0})}, true, "it stops"},
		{[][]byte{registered, {2, 0x84}}, true, "cannot be decoded"},
		{[][]byte{registered, {2, 0x83, 1, 0, 1}}, true, "65537 bytes"},
	} {
		attached, _, err := serve(t, w.messages...)
		if attached != w.attached || err == nil || !strings.Contains(err.Error(), w.want) {
			t.Errorf("%x: attached %v, %v; want %v, %s", w.messages, attached, err, w.attached, w.want)
		}
	}
	if _, answer, _ := serve(t, registered, element(tagGet, question(at(1, 2, 0)))); answer != "[0] [0] .1.2.0=040464656d6f" {
		t.Errorf("the answer is %s", answer)
	}
}

// Whatever an agent sends, an answer is well formed and of bounded size.
func FuzzRespond(f *testing.F) {
	f.Add(element(tagGet, question(at(1, 1, 0))))
	f.Add(element(tagGetNext, question(mib.Root, at(3))))
	f.Fuzz(func(t *testing.T, b []byte) {
		tag, body, err := readMessage(bufio.NewReader(bytes.NewReader(b)))
		if err != nil {
			return
		}
		out, err := respond(tag, body, small())
		if err != nil {
			return
		}
		if len(out) > 1<<18 {
			t.Errorf("an answer has %d bytes", len(out))
		}
		if _, _, _, err := take(out); err != nil {
			t.Error(err)
		}
	})
}
