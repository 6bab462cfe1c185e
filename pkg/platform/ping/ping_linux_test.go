package ping

import (
	"errors"
	"net/netip"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// The tests run in a network of their own, which has only the loopback interface.
func TestMain(m *testing.M) {
	if inside, status := executortest.InNamespaces(); !inside {
		os.Exit(status)
	}
	os.Exit(m.Run())
}

func TestKernelAnswersPings(t *testing.T) {
	if out, err := exec.Command("ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
		t.Skipf("cannot set up the loopback interface: %v: %s", err, out)
	}
	targets := []string{"127.0.0.1", "::ffff:127.0.0.1"}
	if _, err := os.Stat("/proc/sys/net/ipv6"); err == nil {
		targets = append(targets, "::1")
	}
	for _, target := range targets {
		if yes, err := Ask(t.Context(), netip.MustParseAddr(target), time.Minute); !yes || err != nil {
			t.Errorf("%s: %v, %v", target, yes, err)
		}
	}
	if yes, err := Ask(t.Context(), netip.MustParseAddr("192.0.2.1"), time.Minute); yes || !errors.Is(err, syscall.ENETUNREACH) {
		t.Errorf("without a route: %v, %v", yes, err)
	}
	// On the loopback interface the socket also receives its own request, which is no answer.
	const ignore = "/proc/sys/net/ipv4/icmp_echo_ignore_all"
	if err := os.WriteFile(ignore, []byte("1"), 0); err != nil {
		t.Skip(err)
	}
	defer os.WriteFile(ignore, []byte("0"), 0)
	if yes, err := Ask(t.Context(), netip.MustParseAddr("127.0.0.1"), 100*time.Millisecond); yes || err != nil {
		t.Errorf("a target that ignores pings: %v, %v", yes, err)
	}
}

// A busy host must not count an answer as lost because it reads it late.
func TestAnswerCountsAfterTheDeadline(t *testing.T) {
	if out, err := exec.Command("ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
		t.Skipf("cannot set up the loopback interface: %v: %s", err, out)
	}
	targets := []string{"127.0.0.1"}
	if _, err := os.Stat("/proc/sys/net/ipv6"); err == nil {
		targets = append(targets, "::1")
	}
	for _, target := range targets {
		for _, size := range []int{0, 1500, 9000} {
			if yes, err := (Meter{}).Ping(t.Context(), netip.MustParseAddr(target), size, time.Minute); !yes || err != nil {
				t.Errorf("%s, %d bytes: %v, %v", target, size, yes, err)
			}
		}
		late := false
		for try := 0; try < 10 && !late; try++ { // the kernel nearly always answers before the write returns
			late, _ = Meter{}.Ping(t.Context(), netip.MustParseAddr(target), 1500, -time.Second)
		}
		if !late {
			t.Errorf("%s: an answer that waited in the socket was lost", target)
		}
	}
}
