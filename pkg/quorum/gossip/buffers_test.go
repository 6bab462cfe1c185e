package gossip

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
)

func TestSmallBuffersAreRaised(t *testing.T) {
	c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	raw, err := c.SyscallConn()
	if err = errors.Join(err, c.SetWriteBuffer(9216), c.SetReadBuffer(9216), raiseBuffers(c)); err != nil {
		t.Fatal(err)
	}
	for _, option := range []int{syscall.SO_SNDBUF, syscall.SO_RCVBUF} {
		size := 0
		_ = raw.Control(func(fd uintptr) { size, err = syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, option) })
		if size < maxPacket {
			t.Errorf("option %d is %d: %v", option, size, err)
		}
	}
}

// A narrowSocket refuses long packets, as that of AIX does with its default buffer.
type narrowSocket struct{ net.PacketConn }

func (c narrowSocket) WriteTo(b []byte, to net.Addr) (int, error) {
	if len(b) > 9216 {
		return 0, &net.OpError{Op: "write", Err: syscall.EMSGSIZE}
	}
	return c.PacketConn.WriteTo(b, to)
}

func TestMessageThatIsTooLongIsReported(t *testing.T) {
	onLAN(t, "default", []string{"net1"}, []string{"n1", "n2"}, func(t *testing.T, c *cluster) {
		var log strings.Builder
		_ = c.nodes["n1"].Close()
		g := c.start("n1", "default", func(cfg *Config) {
			listen := cfg.ListenPacket
			cfg.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
			cfg.ListenPacket = func(address string) (net.PacketConn, error) {
				socket, err := listen(address)
				return narrowSocket{socket}, err
			}
		})
		synctest.Wait()
		for range 3 {
			if g.Send("n2", make([]byte, 16<<10)) || !g.Send("n2", []byte("hello")) {
				t.Error("only the short message has a way")
			}
		}
		if _ = g.Close(); strings.Count(log.String(), syscall.EMSGSIZE.Error()) != 1 {
			t.Errorf("the log has: %s", &log)
		}
	})
}
