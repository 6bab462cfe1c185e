package netboot

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"
	"github.com/insomniacslk/dhcp/iana"
	"github.com/pin/tftp/v3"
)

// The test binary re-executes itself in network namespaces, once as the server and then as each client.
func TestMain(m *testing.M) {
	switch os.Getenv("NETBOOT") {
	case "serve":
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
		defer stop()
		var machine Machine
		if err := json.Unmarshal([]byte(os.Getenv("NETBOOT_MACHINE")), &machine); err != nil {
			panic(err)
		}
		if err := Serve(ctx, machine, func(line string) { fmt.Println(line) }); err != nil {
			fmt.Println("ERROR", err)
			os.Exit(1)
		}
		fmt.Println("ended")
	case "client":
		boot(os.Getenv("NETBOOT_ADDRESS"), os.Stdout)
	default:
		os.Exit(m.Run())
	}
}

// boot imitates firmware and iPXE, and prints what it received.
func boot(address string, out io.Writer) {
	// A client that expects silence gives up soon. A client that expects answers allows time for a busy machine.
	const soon = 700 * time.Millisecond
	patience, webPatience := soon, 2*time.Second
	if os.Getenv("NETBOOT_PATIENT") != "" {
		patience, webPatience = 20*time.Second, 20*time.Second
	}
	ask := func(as string, options ...dhcpv4.Modifier) string {
		c, err := nclient4.New("eth0", nclient4.WithTimeout(patience), nclient4.WithRetry(1))
		if err != nil {
			return err.Error()
		}
		defer c.Close()
		// Like firmware, it distinguishes an address offer from a proxy offer.
		lent := os.Getenv("NETBOOT_LENT") != "" && as != "system"
		discover, _ := dhcpv4.NewDiscovery(c.InterfaceAddr(), options...)
		offer, err := c.SendAndRead(context.Background(), c.RemoteAddr(), discover,
			func(m *dhcpv4.DHCPv4) bool { return m.YourIPAddr.IsUnspecified() == lent })
		if err != nil {
			return "silence"
		}
		if lent { // simulates an offer from the network's own server, which need not answer
			offer.YourIPAddr = net.ParseIP(address)
			offer.UpdateOption(dhcpv4.OptServerIdentifier(net.ParseIP("10.9.9.2")))
			ctx, cancel := context.WithTimeout(context.Background(), soon)
			defer cancel()
			if _, err := c.RequestFromOffer(ctx, offer, options...); err == nil {
				return "an answer in the name of another server"
			}
			fmt.Fprintln(out, as, offer.ClassIdentifier(), offer.BootFileName)
			return offer.BootFileName
		}
		lease, err := c.RequestFromOffer(context.Background(), offer, options...)
		if err != nil {
			return "silence"
		}
		fmt.Fprintln(out, as, lease.ACK.YourIPAddr, lease.ACK.BootFileName)
		return lease.ACK.BootFileName
	}
	pxe := []dhcpv4.Modifier{dhcpv4.WithOption(dhcpv4.OptClassIdentifier("PXEClient:Arch:00007")), dhcpv4.WithOption(dhcpv4.OptClientArch(iana.EFI_X86_64))}
	if file := ask("system"); file == "silence" {
		fmt.Fprintln(out, "no DHCP")
	}
	loader := ask("firmware", pxe...)
	url := ask("ipxe", append(pxe, dhcpv4.WithUserClass("iPXE", false))...)
	if o, err := exec.Command("ip", "address", "add", address+"/24", "dev", "eth0").CombinedOutput(); err != nil {
		fmt.Fprintln(out, string(o))
	}
	if loader == "silence" { // this client already knows where the others get their files
		loader, url = "ipxe.efi", os.Getenv("NETBOOT_URL")
	}
	t, err := tftp.NewClient("10.9.9.1:69")
	if err == nil {
		t.SetTimeout(patience)
		t.SetRetries(1)
		var from io.WriterTo
		if from, err = t.Receive(loader, "octet"); err == nil {
			var b bytes.Buffer
			_, err = from.WriteTo(&b)
			fmt.Fprintln(out, "TFTP", b.String())
		}
	}
	if err != nil {
		fmt.Fprintln(out, "no TFTP")
	}
	web := &http.Client{Timeout: webPatience}
	for _, file := range []string{url, strings.Replace(url, script, "kernel", 1), strings.Replace(url, script, "initrd", 1), strings.Replace(url, script, "../../etc/passwd", 1)} {
		r, err := web.Get(file)
		if err != nil {
			fmt.Fprintln(out, "no HTTP")
			continue
		}
		b, _ := io.ReadAll(r.Body)
		r.Body.Close()
		fmt.Fprintf(out, "HTTP %d %s\n", r.StatusCode, strings.ReplaceAll(string(b), "\n", "; "))
	}
}

// One machine boots. A second machine on the same network gets no answer, even if it knows where the files are.
// Afterwards the server answers nobody.
func TestOnlyChosenMachineBoots(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}
	self, err := os.Executable()
	check(t, err)
	names := map[string]string{}
	for _, n := range []string{"s", "a", "b"} {
		name := fmt.Sprintf("netboot-%d-%s", os.Getpid(), n)
		names[n] = name
		run(t, "ip", "netns", "add", name)
		t.Cleanup(func() { _ = exec.Command("ip", "netns", "delete", name).Run() })
	}
	run(t, "ip", "-n", names["s"], "link", "add", "br0", "type", "bridge", "forward_delay", "0")
	run(t, "ip", "-n", names["s"], "address", "add", "10.9.9.1/24", "dev", "br0")
	run(t, "ip", "-n", names["s"], "link", "set", "br0", "up")
	for i, n := range []string{"a", "b"} {
		run(t, "ip", "-n", names["s"], "link", "add", "v"+n, "type", "veth", "peer", "name", "eth0", "netns", names[n])
		run(t, "ip", "-n", names["s"], "link", "set", "v"+n, "master", "br0", "up")
		run(t, "ip", "-n", names[n], "link", "set", "eth0", "address", fmt.Sprintf("52:54:00:00:00:0%d", i+1), "up")
	}
	dir := t.TempDir()
	for _, f := range []string{"kernel", "initrd", "ipxe.efi"} {
		check(t, os.WriteFile(filepath.Join(dir, f), []byte("this is "+f), 0o600))
	}
	machine, err := json.Marshal(Machine{MAC: net.HardwareAddr{0x52, 0x54, 0, 0, 0, 1}, Address: netip.MustParsePrefix("10.9.9.3/24"), Interface: "br0", Own: netip.MustParseAddr("10.9.9.1"),
		Kernel: filepath.Join(dir, "kernel"), Initrd: filepath.Join(dir, "initrd"), Words: "quiet", IPXE: dir})
	check(t, err)
	in := func(ns string, env ...string) *exec.Cmd {
		c := exec.CommandContext(t.Context(), "ip", "netns", "exec", names[ns], self)
		c.Env = append(os.Environ(), env...)
		return c
	}
	server := in("s", "NETBOOT=serve", "NETBOOT_MACHINE="+string(machine))
	var said bytes.Buffer
	server.Stdout, server.Stderr = &said, &said
	check(t, server.Start())
	ended := make(chan error, 1)
	go func() { ended <- server.Wait() }()

	client := func(ns, address, url string, more ...string) string {
		out, err := in(ns, append(more, "NETBOOT=client", "NETBOOT_ADDRESS="+address, "NETBOOT_URL="+url)...).CombinedOutput()
		if err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return string(out)
	}
	for range 10 { // the server is starting
		got := client("a", "10.9.9.3", "http://10.9.9.1:1/")
		run(t, "ip", "-n", names["a"], "address", "flush", "dev", "eth0")
		if strings.Contains(got, "HTTP 200") {
			break
		}
	}
	got := client("a", "10.9.9.3", "http://10.9.9.1:1/", "NETBOOT_PATIENT=yes")
	url, _, _ := strings.Cut(got[strings.Index(got, "http://"):], "\n")
	base := strings.TrimSuffix(url, script)
	want := "system 10.9.9.3 \nfirmware 10.9.9.3 ipxe.efi\nipxe 10.9.9.3 " + url + "\nTFTP this is ipxe.efi\n" +
		"HTTP 200 #!ipxe; kernel " + base + "kernel initrd=initrd quiet; initrd " + base + "initrd; boot; \nHTTP 200 this is kernel\nHTTP 200 this is initrd\nHTTP 404 404 page not found; \n"
	if got != want {
		t.Errorf("the machine got:\n%swant:\n%s", got, want)
	}
	run(t, "ip", "-n", names["a"], "address", "flush", "dev", "eth0")
	want = strings.NewReplacer("firmware 10.9.9.3", "firmware PXEClient", "ipxe 10.9.9.3", "ipxe PXEClient").Replace(want)
	if got := client("a", "10.9.9.50", url, "NETBOOT_LENT=yes", "NETBOOT_PATIENT=yes"); got != want {
		t.Errorf("with the address of another server, the machine got:\n%swant:\n%s", got, want)
	}
	silence := "no DHCP\nno TFTP\n" + strings.Repeat("no HTTP\n", 4)
	if got := client("b", "10.9.9.4", url); got != silence {
		t.Errorf("another machine got:\n%s", got)
	}
	check(t, server.Process.Signal(syscall.SIGTERM))
	if err := <-ended; err != nil || !strings.HasSuffix(said.String(), "ended\n") {
		t.Errorf("%v\n%s", err, &said)
	}
	run(t, "ip", "-n", names["a"], "address", "flush", "dev", "eth0")
	if got := client("a", "10.9.9.3", url); got != silence {
		t.Errorf("afterwards the machine got:\n%s", got)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func run(t *testing.T, argv ...string) {
	t.Helper()
	if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(argv, " "), err, out)
	}
}
