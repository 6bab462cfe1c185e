package discover

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newFencer(t *testing.T) *fenceagent.Fencer {
	t.Helper()
	if !isProgram("/usr/sbin/fence_ipmilan") {
		t.Skip("fence-agents is not installed")
	}
	run, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), Node: "node3"})
	must(t, err)
	return fenceagent.New(run)
}

// devicesOf carries out commands that add or modify fence devices.
func devicesOf(t *testing.T, lines ...string) []cluster.FenceDevice {
	t.Helper()
	d, class := &cluster.Definition{}, grammar.ClassNamed("fence_device")
	for _, line := range lines {
		words, err := cluster.SplitCommand(line)
		must(t, err)
		c, err := session.Parse(words[1:])
		must(t, err)
		if c.Words[0] == "add" {
			must(t, class.Add(d, c.Words[2], c.Set))
		} else {
			must(t, class.Modify(d, c.Words[2], c.Set))
		}
	}
	for i := range d.FenceDevices {
		d.FenceDevices[i].Timeout = max(d.FenceDevices[i].Timeout, 2*time.Minute) // for a busy machine
	}
	return d.FenceDevices
}

// fencingPage returns the commands of docs/tasks/fencing.md that define devices, with addresses on the loopback interface.
func fencingPage(t *testing.T, replace ...string) []string {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/tasks/fencing.md")
	must(t, err)
	text := strings.NewReplacer(append(replace, "10.2.2.", "127.0.0.")...).Replace(string(page))
	return regexp.MustCompile(`(?m)^clmgr (add|modify) fence_device .*$`).FindAllString(text, -1)
}

// install writes a program that only its owner can change.
func install(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(executortest.ScriptDir(t), name)
	must(t, os.WriteFile(path, []byte(text), 0o755))
	return path
}

func installHMCAgent(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../../../../deploy/fence/fence_hmc")
	must(t, err)
	return install(t, "fence_hmc", string(text))
}

// The daemon's checks, with the real agents, find nothing wrong with the page. These checks talk to no device.
func TestFencingPageMatchesAgents(t *testing.T) {
	f := newFencer(t)
	devices := devicesOf(t, fencingPage(t, "/opt/holdfast/sbin/fence_hmc", installHMCAgent(t),
		"/root/.ssh/fence", install(t, "key", ""))...)
	if len(devices) < 10 {
		t.Fatalf("only %d devices were found", len(devices))
	}
	for _, fault := range f.Faults(t.Context(), devices, "node3") {
		t.Errorf("%s: %s", fault.Device, fault.Text)
	}
}

func TestDeviceExamplesMatchAgents(t *testing.T) {
	f := newFencer(t)
	for _, name := range []string{"ipmilan", "fence_virsh", "/usr/sbin/fence_scsi", installHMCAgent(t)} {
		d, err := Local().DescribeFenceAgent(t.Context(), name)
		if err != nil || !d.Usable {
			t.Fatalf("%s: %v %v", name, d.Notes, err)
		}
		devices := devicesOf(t, strings.NewReplacer("ADDRESS", "127.0.0.1", "KEY", "a1").Replace(d.Example))
		for _, fault := range f.Faults(t.Context(), devices, "node3") {
			t.Errorf("%s: %s", d.Example, fault.Text)
		}
	}
	// A stand-in with the actions of fence_ovh, because no test runs a cloud's agent.
	blind := install(t, "fence_blind", `#!/bin/sh
echo '<resource-agent><actions><action name="on"/><action name="off"/><action name="reboot"/><action name="monitor"/></actions></resource-agent>'`)
	if d, err := Local().DescribeFenceAgent(t.Context(), blind); err != nil || d.Usable {
		t.Errorf("an agent without status: usable %v, %v", d.Usable, err)
	}
}

// The page's IPMI device switches a BMC that OpenIPMI's ipmi_sim simulates, through the real agent and ipmitool.
func TestFencingPageSwitchesSimulatedBMC(t *testing.T) {
	f := newFencer(t)
	for _, program := range []string{"ipmi_sim", "ipmitool"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("the packages openipmi and ipmitool are not installed")
		}
	}
	free, err := net.ListenPacket("udp4", "127.0.0.1:0")
	must(t, err)
	port := free.LocalAddr().(*net.UDPAddr).Port
	must(t, free.Close())
	power := install(t, "power", "1\n")
	chassis := install(t, "chassis", fmt.Sprintf(`#!/bin/sh
case "$1 $2" in
"get power") echo "power:$(cat %[1]s)" ;;
"set power") echo "$3" >%[1]s ;;
esac
`, power))
	sim := exec.CommandContext(t.Context(), "ipmi_sim", "-n", "-s", t.TempDir(), "-c", install(t, "lan.conf", fmt.Sprintf(`name "bmc"
set_working_mc 0x20
startlan 1
  addr 127.0.0.1 %d
  priv_limit admin
  allowed_auths_admin md5
  guid a123456789abcdefa123456789abcdef
endlan
chassis_control "%s"
user 2 true "fence" "secret" admin 10 md5
`, port, chassis)), "-f", install(t, "bmc.emu", "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20\n"))
	must(t, sim.Start())
	t.Cleanup(func() { _ = sim.Wait() })

	bmc := &devicesOf(t, fencingPage(t, "10.2.2.101", fmt.Sprintf("127.0.0.1,ipport:%d", port),
		"/etc/holdfast/bmc-password", install(t, "password", "#!/bin/sh\necho secret\n"))...)[0]
	state, err := f.Check(t.Context(), bmc, "node1")
	for tries := 0; err != nil && tries < 5; tries++ { // the simulator may still be starting
		state, err = f.Check(t.Context(), bmc, "node1")
	}
	if state != fenceagent.On {
		t.Fatalf("the power is %q: %v", state, err)
	}
	proof, err := f.Off(t.Context(), bmc, "node1", nil)
	if text, _ := os.ReadFile(power); err != nil || fenceagent.FoundOff(proof) || string(text) != "0\n" {
		t.Fatalf("after %q, %v the power is %q", proof, err, text)
	}
	must(t, f.On(t.Context(), bmc, "node1"))
	if text, _ := os.ReadFile(power); string(text) != "1\n" {
		t.Errorf("after on the power is %q", text)
	}
}
