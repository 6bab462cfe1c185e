package deploy

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The SNMP service is unprivileged, and nothing enables it.
func TestSNMPServiceIsDisabledAndUnprivileged(t *testing.T) {
	u := unit(t, "systemd/holdfast-snmp.service")
	for key, want := range map[string]string{"Service.User": "holdfast-snmp", "Service.NoNewPrivileges": "yes", "Service.CapabilityBoundingSet": "", "Service.RestrictAddressFamilies": "AF_UNIX"} {
		if got := u[key]; len(got) != 1 || got[0] != want {
			t.Errorf("%s is %q, want %q", key, got, want)
		}
	}
	for _, path := range []string{"package/postinstall", "systemd/holdfast.service"} {
		for line := range strings.Lines(read(t, path)) {
			if strings.Contains(line, "holdfast-snmp") && !strings.Contains(line, "try-restart") { // try-restart only restarts running units
				t.Errorf("%s has %s", path, line)
			}
		}
	}
}

// event is the environment that a notification program receives.
var event = []string{"HOLDFAST_CLUSTER=demo", "HOLDFAST_EVENT=node_dead", "HOLDFAST_EVENT_NODE=node1", "HOLDFAST_SEVERITY=error", "HOLDFAST_SENTENCE=it's \"gone\"; $(reboot)"}

func TestNotifySyslog(t *testing.T) {
	dir, calls := fakeBin(t, map[string]string{"logger": ""})
	c := exec.Command("./examples/notify/syslog")
	c.Env = append([]string{"PATH=" + dir + ":/usr/bin:/bin"}, event...)
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if got, want := read(t, calls), "logger -t holdfast -p daemon.err -- demo node_dead node1 : it's \"gone\"; $(reboot)\n"; got != want {
		t.Errorf("it ran %s, want %s", got, want)
	}
}

func TestNotifySnmptrap(t *testing.T) {
	if _, err := exec.LookPath("snmptrap"); err != nil {
		t.Skip("snmptrap is not installed")
	}
	receiver, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer receiver.Close()
	dir := t.TempDir()
	conf := filepath.Join(dir, "conf")
	run := func(text string) (string, error) {
		c := exec.Command("./examples/notify/snmptrap")
		c.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOLDFAST_SNMPTRAP_CONF=" + conf, "SNMP_PERSISTENT_DIR=" + dir, "SNMPCONFPATH=" + dir, "MIBS="}, event...)
		if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := c.CombinedOutput()
		return string(out), err
	}
	if out, err := run("RECEIVER=" + receiver.LocalAddr().String() + "\nCOMMUNITY=local\n"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	packet := make([]byte, 4096)
	err = receiver.SetReadDeadline(time.Now().Add(10 * time.Second))
	n, _, rerr := receiver.ReadFrom(packet)
	if err := errors.Join(err, rerr); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"local", "demo", "node_dead", "node1", "error", "it's \"gone\"; $(reboot)"} {
		if !strings.Contains(string(packet[:n]), want) {
			t.Errorf("the trap does not have %q", want)
		}
	}
	if out, err := run("COMMUNITY=local\n"); err == nil || !strings.Contains(out, "RECEIVER") {
		t.Errorf("without a receiver: %v %s", err, out)
	}
}

// The SNMP subsystem on AIX runs as an unprivileged user, and only if an administrator asks for it.
func TestSNMPSubsystemOnAIX(t *testing.T) {
	dir, calls := fakeBin(t, map[string]string{"mkssys": "", "lssrc": "exit 1", "mkdir": "", "chown": "", "id": "case $2 in root) echo 0 ;; hfsnmp) echo 207 ;; *) exit 1 ;; esac"})
	root := t.TempDir()
	sbin, log := filepath.Join(root, "opt/holdfast/sbin"), filepath.Join(root, "var/hacmp/log")
	if err := errors.Join(os.MkdirAll(sbin, 0o755), os.MkdirAll(log, 0o755), os.WriteFile(filepath.Join(sbin, "clsnmp"), nil, 0o755)); err != nil {
		t.Fatal(err)
	}
	run := func(args ...string) (string, error) {
		c := exec.Command("bash", append([]string{"./aix/install.sh", "snmp"}, args...)...)
		c.Env = []string{"PATH=" + dir + ":/usr/bin:/bin", "HOLDFAST_ROOT=" + root}
		out, err := c.CombinedOutput()
		return string(out), err
	}
	for args, want := range map[string]string{"": "usage", "root": "not root", "nobody2": "mkuser"} {
		if out, err := run(strings.Fields(args)...); err == nil || !strings.Contains(out, want) {
			t.Errorf("snmp %s: %v %s, want %s", args, err, out, want)
		}
	}
	if out, err := run("hfsnmp"); err != nil || !strings.Contains(out, "startsrc -s hfsnmp") {
		t.Fatalf("%v: %s", err, out)
	}
	want := "mkssys -s hfsnmp -p " + sbin + "/clsnmp -a --password-file " + root + "/etc/holdfast/snmp.password -u 207 -S "
	if did := read(t, calls); !strings.Contains(did, want) || strings.Contains(did, "mkitab") {
		t.Errorf("it ran %s, want %s", did, want)
	}
}
