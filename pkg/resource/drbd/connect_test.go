package drbd

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// drbdsetup 9.22 has written these to its socket, for the same options.
func TestRequestsAreThoseOfDrbdsetup(t *testing.T) {
	if number(1)[0] != 1 {
		t.Skip("the samples are little-endian")
	}
	on := func(own, peer string) kernel {
		return kernel{Mirror: &executor.Mirror{Name: "shop", Node: "a", Address: own, Peer: "b", PeerAddress: peer}}
	}
	const (
		name    = "12000240686f6c64666173742d73686f70000000"
		options = "0800064003000000080009400100000008000a4005000000080008400900000008000d4002000000080007400100000008000e40401f0000" +
			"0b0004406372633332630000"
		secret = "0b00024073686132353600000b0001405345435245540000"
	)
	for want, got := range map[string][]byte{
		"0a010000ffffffff0000000040000280" + name + "1400034002001e6c0a00000100000000000000001400044002001e6c0a0000020000000000000000" +
			"68000580" + options + secret + "0500194001000000": on("10.0.0.1", "10.0.0.2").connectRequest("SECRET", true),
		"0a010000ffffffff0000000058000280" + name + "200003400a001e6c00000000fd00000000000000000000000000000100000000" +
			"200004400a001e6c00000000fd00000000000000000000000000000200000000" +
			"60000580" + options + secret: on("fd00::1", "fd00::2").connectRequest("SECRET", false),
		"1d020000ffffffff0000000020000280" + name + "08000640010000001c000580" + secret: on("", "").secretRequest(1, "SECRET"),
	} {
		if text := hex.EncodeToString(got); text != want {
			t.Errorf("got  %s\nwant %s", text, want)
		}
	}
}

func TestNoProgramGetsTheSecret(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		for _, n := range []*node{a, b} {
			n.Before(func(command string) { g.expect(!strings.Contains(command, "secret"), command) })
		}
		b.crash()
		g.awaitCurrent("a")
		b.boot()
		g.awaitCurrent("a", "b")
	})
}
