package apiserver

import (
	"log/slog"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// The metrics' port refuses the local users whom the socket refuses.
func TestMetricsPortNeedsTheRoleView(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil || os.Geteuid() != 0 {
		t.Skip("needs root and curl")
	}
	for _, c := range []struct {
		access  Access
		uid     uint32
		allowed bool
	}{
		{Access{EveryoneViews: true}, 65534, true}, {Access{ViewUsers: []int{1234}}, 65534, false},
		{Access{ViewUsers: []int{1234}}, 1234, true}, {Access{}, 0, true},
		{Access{Current: func() Access { return Access{} }}, 1234, false},
	} {
		for _, address := range []string{"127.0.0.1:0", ":0"} {
			s, err := New(Config{Backend: &fullBackend{fill: func(any) {}}, Log: slog.New(slog.DiscardHandler), Access: c.access})
			if err != nil {
				t.Fatal(err)
			}
			l, err := net.Listen("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			go func() { _ = s.ServeMetrics(l, aPage("up 1\n")) }()
			_, port, _ := net.SplitHostPort(l.Addr().String())
			curl := exec.CommandContext(t.Context(), "curl", "-sS", "--noproxy", "*", "http://127.0.0.1:"+port+"/metrics")
			curl.Dir, curl.SysProcAttr = "/", &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: c.uid, Gid: c.uid}}
			out, err := curl.CombinedOutput()
			s.Close()
			if curl.Process == nil {
				t.Skipf("cannot become another user: %v", err)
			}
			if err != nil || (string(out) == "up 1\n") != c.allowed || !c.allowed && !strings.Contains(string(out), "access.view") {
				t.Errorf("user %d with %+v at %s: %v: %s", c.uid, c.access, address, err, out)
			}
		}
	}
}
