package pgserver

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// listen_addresses names the service address, which no node has when the cluster starts the server.
func TestServerListensOnAListedAddressThatTheNodeLacks(t *testing.T) {
	const inside = "HOLDFAST_TEST_OWN_NETWORK"
	if os.Getenv(inside) == "" { // the kernel's switch belongs to the network namespace
		c := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
		c.Env, c.SysProcAttr = append(os.Environ(), inside+"=1"), &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
		switch out, err := c.CombinedOutput(); {
		case c.Process == nil, strings.Contains(string(out), "--- SKIP"):
			t.Skip("needs root, network namespaces and PostgreSQL")
		case err != nil:
			t.Fatalf("%s", out)
		}
		return
	}
	s, ctx := realServer(t), t.Context()
	s.Options, s.Primary = "-k "+s.Work(), "host=192.0.2.100"
	write(t, s.Dir().file(AlteredFile), "listen_addresses = '192.0.2.100'\n")
	s.Settings = s.settingsNow(t)
	must(t, s.Start(ctx, time.Minute))
	sight, _ := s.Dir().Look()
	if value, _ := os.ReadFile(absentIPv4); s.DeafAddress() != "" || string(value) != "0\n" || s.ownAddress(sight) != "" {
		t.Errorf("deaf at %q; ip_nonlocal_bind is left at %q; its own address is %q", s.DeafAddress(), value, s.ownAddress(sight))
	}

	before, err := s.Profile(ctx)
	must(t, err)
	for listen, missed := range map[string]bool{"*": false, "0.0.0.0": false, "localhost, 192.0.2.100": false, "localhost": true, "::": true, "": true} {
		s.sql(t, "alter system set listen_addresses = "+literal(listen))
		p, err := s.Profile(ctx)
		if err != nil || p.NextListen == nil || (s.WouldMiss(ctx, *p.NextListen) != "") != missed || len(p.Differences(before)) > 0 {
			t.Errorf("%q: %v, %v, %v", listen, p.NextListen, p.Differences(before), err)
		}
	}
}

// A setting that needs a restart is changed on one node only.
func TestPendingSettingIsCompared(t *testing.T) {
	s, ctx := realPrimary(t), t.Context()
	before, err := s.Profile(ctx)
	must(t, err)
	s.sql(t, "alter system set track_commit_timestamp = on; alter system set shared_buffers = '20MB'")
	p, err := s.Profile(ctx)
	if got := p.Differences(before); err != nil || !slices.Equal(got, []string{"track_commit_timestamp"}) || p.NextListen != nil {
		t.Errorf("the differences are %v (%v)", got, err)
	}
	older := before
	if older.Pending = nil; len(p.Differences(older)) > 0 {
		t.Error("it differs from a node that does not say what is pending")
	}
	s.sql(t, "alter system reset track_commit_timestamp")
	if p, err = s.Profile(ctx); err != nil || len(p.Differences(before)) > 0 {
		t.Errorf("after the change was taken back: %v, %v", p.Differences(before), err)
	}
}
