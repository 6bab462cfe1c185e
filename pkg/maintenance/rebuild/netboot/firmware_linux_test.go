package netboot

import (
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var firmware = flag.Bool("firmware", false, "boot emulated machines with real firmware (make vm VM=netboot)")

const ipxeDir = "/usr/lib/ipxe"

// Real firmware gets as far as the initial RAM disk, even alongside a DHCP server that offers addresses but no boot
// file.
func TestRealFirmwareBoots(t *testing.T) {
	if !*firmware {
		t.Skip("it needs QEMU and some minutes: make vm VM=netboot")
	}
	for _, f := range []struct {
		name, kernel string // any image that iPXE accepts stands in for the kernel
		qemu         []string
	}{
		{"BIOS with iPXE", "ipxe.lkrn", []string{"-device", "virtio-net-pci,netdev=n,bootindex=0,mac=52:54:00:00:00:01"}},
		{"UEFI with its own PXE", "ipxe.efi", []string{"-bios", "/usr/share/ovmf/OVMF.fd",
			"-device", "virtio-net-pci,netdev=n,bootindex=0,mac=52:54:00:00:00:01,romfile="}},
	} {
		for _, site := range []string{"alone", "beside a DHCP server", "beside a slow DHCP server"} {
			t.Run(f.name+", "+site, func(t *testing.T) { bootFirmware(t, f.kernel, site, f.qemu) })
		}
	}
}

func bootFirmware(t *testing.T, kernel, site string, qemu []string) {
	own, other := fmt.Sprintf("netboot-%d-own", os.Getpid()), fmt.Sprintf("netboot-%d-site", os.Getpid())
	for _, name := range []string{own, other} {
		run(t, "ip", "netns", "add", name)
		t.Cleanup(func() { _ = exec.Command("ip", "netns", "delete", name).Run() })
	}
	for _, line := range []string{"link add br0 type bridge forward_delay 0", "address add 10.9.9.1/24 dev br0",
		"link set br0 up", "tuntap add tap0 mode tap", "link set tap0 master br0 up",
		"link add site type veth peer name eth0 netns " + other, "link set site master br0 up"} {
		run(t, append([]string{"ip", "-n", own}, strings.Fields(line)...)...)
	}
	run(t, "ip", "-n", other, "address", "add", "10.9.9.2/24", "dev", "eth0")
	run(t, "ip", "-n", other, "link", "set", "eth0", "up")

	dir := t.TempDir()
	log, err := os.Create(filepath.Join(dir, "log"))
	check(t, err)
	defer log.Close()
	start := func(ns string, argv ...string) {
		c := exec.CommandContext(t.Context(), "ip", append([]string{"netns", "exec", ns}, argv...)...)
		c.Stdout, c.Stderr = log, log
		check(t, c.Start())
		t.Cleanup(func() { _ = c.Wait() }) // it was killed
	}
	dnsmasq := []string{"dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--port=0", "--leasefile-ro", "--no-ping",
		"--dhcp-range=10.9.9.50,10.9.9.60"}
	switch site {
	case "beside a DHCP server":
		start(other, dnsmasq...)
	case "beside a slow DHCP server": // firmware takes the last offer that it has seen
		start(other, append(dnsmasq, "--dhcp-reply-delay=1")...)
	}
	machine, err := json.Marshal(Machine{MAC: net.HardwareAddr{0x52, 0x54, 0, 0, 0, 1}, Interface: "br0",
		Address: netip.MustParsePrefix("10.9.9.3/24"), Own: netip.MustParseAddr("10.9.9.1"), IPXE: ipxeDir,
		Kernel: filepath.Join(ipxeDir, kernel), Initrd: filepath.Join(ipxeDir, "undionly.kpxe")})
	check(t, err)
	self, err := os.Executable()
	check(t, err)
	start(own, "env", "NETBOOT=serve", "NETBOOT_MACHINE="+string(machine), self)
	start(own, append([]string{"qemu-system-x86_64", "-m", "256", "-display", "none", "-serial", "stdio",
		"-netdev", "tap,id=n,ifname=tap0,script=no,downscript=no"}, qemu...)...)

	var said []byte
	look := time.NewTicker(200 * time.Millisecond)
	defer look.Stop()
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); <-look.C {
		said, err = os.ReadFile(log.Name())
		check(t, err)
		if strings.Contains(string(said), "the machine loads its rescue system") {
			t.Log("its address is from the other server:", strings.Contains(string(said), "from another DHCP server"))
			return
		}
	}
	t.Errorf("the machine has not loaded its rescue system:\n%q", said)
}
