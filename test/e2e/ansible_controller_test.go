//go:build linux

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	hardware "github.com/holdfast-ha/holdfast/test/machines"
)

// A controller runs the built collection over ssh and sudo, against bare machines.
type controller struct {
	t    *testing.T
	room *hardware.Room
	all  []*machine
	dir  string
	env  []string
	// enter is put before each command, to reach the machines' network.
	enter []string
}

// playLimit bounds one run of a playbook.
const playLimit = 10 * time.Minute

const ansibleConfig = `[defaults]
collections_path = collections
inventory = inventory.ini
remote_user = deploy
private_key_file = key
host_key_checking = false
interpreter_python = /usr/bin/python3
local_tmp = tmp
timeout = 5
[ssh_connection]
pipelining = true
ssh_args = -F /dev/null -o ControlMaster=auto -o ControlPersist=20s -o UserKnownHostsFile=/dev/null -o ServerAliveInterval=2
control_path_dir = %s
`

// bareController has the collection, and no machines yet.
func bareController(t *testing.T) *controller {
	t.Helper()
	needPrograms(t, "ansible-playbook")
	c := &controller{t: t, dir: t.TempDir()}
	sockets, err := os.MkdirTemp("", "ssh") // the path of a socket must be short
	check(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(sockets) })
	c.write("ansible.cfg", fmt.Sprintf(ansibleConfig, sockets))
	must(t, "../../deploy/package/ansible.sh", c.dir, newVersion)
	if out, err := c.run("ansible-galaxy", "collection", "install", "holdfast-ha-"+newVersion+".tar.gz"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return c
}

// newController boots machines with an sshd, and puts their packages into the controller's directory dist.
func newController(t *testing.T, machines int) *controller {
	t.Helper()
	needPrograms(t, "ssh", "/usr/sbin/sshd", "sudo", "apt-get")
	c := bareController(t)
	c.room, c.all = bootRoom(t, hardware.Options{Machines: machines, Isolated: true, Disks: map[string]int64{recipeRepository: 64 << 20}})
	c.enter = []string{"nsenter", "-t", fmt.Sprint(c.room.Hub()), "-n"}
	newPackages(t, c.all[0])
	must(t, "mv", filepath.Join(c.all[0].dir, "outside", newVersion), c.path("dist"))
	must(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", c.path("key"))
	must(t, "cp", c.path("key.pub"), c.room.Shared)
	prepare(c.all...)
	together(c.all, func(m *machine) {
		m.shell(`set -e; useradd -m -p '*' deploy; install -D -m 644 ` + sharedDir + `/key.pub ~deploy/.ssh/authorized_keys
			echo 'deploy ALL=NOPASSWD: ALL' >/etc/sudoers.d/deploy; rm -f /usr/sbin/policy-rc.d /etc/apt/sources.list /etc/apt/sources.list.d/* /var/lib/apt/lists/*_*
			printf '127.0.0.1 localhost\n10.78.1.1 node1\n10.78.1.2 node2\n10.78.1.3 node3\n' >/etc/hosts; ssh-keygen -A; systemctl enable --now ssh`)
		c.write("host_vars/"+m.name+".yml", "ansible_host: "+m.address()+"\n")
	})
	return c
}

func (c *controller) path(name string) string { return filepath.Join(c.dir, name) }

func (c *controller) write(name, text string) {
	c.t.Helper()
	check(c.t, os.MkdirAll(filepath.Dir(c.path(name)), 0o700))
	check(c.t, os.WriteFile(c.path(name), []byte(text), 0o600))
}

// edit replaces a text in a file of the controller.
func (c *controller) edit(name, from, to string) {
	c.t.Helper()
	text, err := os.ReadFile(c.path(name))
	if err != nil || !strings.Contains(string(text), from) {
		c.t.Fatalf("%s has no %q: %v", name, from, err)
	}
	c.write(name, strings.ReplaceAll(string(text), from, to))
}

func (c *controller) run(args ...string) (string, error) {
	return c.runUntil(c.t.Context(), args...)
}

// runUntil kills the command, with its workers and their ssh, when the context ends.
func (c *controller) runUntil(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, playLimit)
	defer cancel()
	args = slices.Concat(c.enter, args)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.WaitDelay = c.dir, time.Second
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + c.dir, "LANG=C.UTF-8"}, c.env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// play runs a playbook that must succeed.
func (c *controller) play(args ...string) string {
	c.t.Helper()
	began := time.Now()
	out, err := c.run(append([]string{"ansible-playbook"}, args...)...)
	if err != nil {
		c.t.Fatalf("ansible-playbook %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	c.t.Logf("ansible-playbook %s: %.0f s", strings.Join(args, " "), time.Since(began).Seconds())
	return out
}

var changedHosts = regexp.MustCompile(`(?m)^\S+ +: ok=\d+ +changed=[1-9]`)

// idle runs a playbook that must change nothing.
func (c *controller) idle(args ...string) {
	c.t.Helper()
	if out := c.play(args...); changedHosts.MatchString(out) || !strings.Contains(out, "changed=0") {
		c.t.Fatalf("ansible-playbook %s has changed something:\n%s", strings.Join(args, " "), out)
	}
}

// fails runs a playbook that must fail with a text.
func (c *controller) fails(text string, args ...string) {
	c.t.Helper()
	if out, err := c.run(append([]string{"ansible-playbook"}, args...)...); err == nil || !strings.Contains(out, text) {
		c.t.Fatalf("ansible-playbook %s should fail with %q: %v\n%s", strings.Join(args, " "), text, err, out)
	}
}

// shopSecret is in the cluster file of useShop, and must be in no log.
const shopSecret = "s3cr3t-of-the-shop"

// useShop writes site.yml for two nodes, a repository disk and a small application.
func (c *controller) useShop() {
	c.write("inventory.ini", "node1\nnode2\n")
	c.write("site.yml", "- {hosts: all, become: true, gather_facts: false, roles: [holdfast.ha.cluster]}\n")
	c.write("group_vars/all.yml", `holdfast_packages: dist
holdfast_format_disks: [`+hardware.DiskPath(recipeRepository)+`]
shop_password: `+shopSecret+`
holdfast_cluster:
  name: shop
  networks: [lan]
  nodes:
    - {name: node1, addresses: {lan: 10.78.1.1/24}}
    - {name: node2, addresses: {lan: 10.78.1.2/24}}
  repositories: [{name: vote, device: `+hardware.DiskPath(recipeRepository)+`}]
  service_ips: [{name: shop_ip, address: 10.78.1.100, network: lan}]
  application_controllers:
    - {name: shop_app, start_script: /opt/shop/start, start_args: ["--password={{ shop_password }}"], stop_script: /opt/shop/stop}
  resource_groups:
    - {name: shop, nodes: [node1, node2], fallback: NFB, service_ips: [shop_ip], applications: [shop_app]}
`)
}

// shopState is what a run that touches nothing leaves as it is.
func (c *controller) shopState() string {
	c.t.Helper()
	return c.all[0].shell("set -e; clmgr -cSa CLUSTER_UUID query cluster; clmgr export -o json; clRGinfo -s; clmgr query events TAIL=1000 | grep ' rg_'")
}

func (c *controller) hasCluster(m *machine) bool {
	_, err := m.try("test", "-e", "/var/lib/holdfast/identity/identity.json")
	return err == nil
}
