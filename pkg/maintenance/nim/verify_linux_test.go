package nim

import (
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	fake "github.com/holdfast-ha/holdfast/test/fake/nim"
)

// serve answers on TCP ports, and serves the example's boot image by TFTP, from a separate port for each transfer.
func (m *master) serve() {
	t := m.t
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	u, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = l.Close(), u.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_ = c.Close()
		}
	}()
	go func() {
		buf := make([]byte, 600)
		for {
			n, from, err := u.ReadFrom(buf)
			if err != nil {
				return
			}
			answer := []byte("\x00\x05\x00\x01File not found\x00")
			if strings.HasPrefix(string(buf[2:n]), "/tftpboot/aix730202spot.chrp.64.ent\x00octet\x00") {
				answer = append([]byte{0, 3, 0, 1}, make([]byte, 512)...)
			}
			if c, err := net.Dial("udp", from.String()); err == nil {
				_, _ = c.Write(answer)
				_ = c.Close()
			}
		}
	}()
	m.o.Answer = 10 * time.Second // it always answers, but late on a busy machine
	m.o.Reach = func(_ string, port int) string {
		if port == portTFTP {
			return u.LocalAddr().String()
		}
		return l.Addr().String()
	}
}

func (m *master) report() api.VerifyReport {
	m.t.Helper()
	f, err := m.Look(m.t.Context())
	if err != nil {
		m.t.Fatal(err)
	}
	return Judge(f, time.Unix(0, 0))
}

// A healthy master has no findings. Each fault is found by its own check and by no other.
func TestVerify(t *testing.T) {
	set := func(name, attr, value string) func(*fake.State) {
		return func(s *fake.State) { s.Object(name).Set(attr, value) }
	}
	for name, c := range map[string]struct {
		wrong  func(*fake.State)
		check  string
		saw    string
		server bool
	}{
		"all is well": {nil, "", "", true},
		"no nimesis": {func(s *fake.State) {
			s.Subsystems = slices.DeleteFunc(s.Subsystems, func(n string) bool { return n == "nimesis" })
		}, "N01", "does not run", true},
		"no bootps":         {func(s *fake.State) { s.Subservers = []string{"tftp"} }, "N01", "does not run", true},
		"no boot image":     {set("aix730202spot", "if_supported", "chrp.mp ent"), "N03", "File not found", true},
		"a name alone":      {func(s *fake.State) { s.Back = map[string]string{"10.1.1.2": ""}; s.Hosts["aix02"] = "10.1.1.2" }, "N05", "does not resolve to a name", true},
		"another name":      {func(s *fake.State) { s.Back = map[string]string{"10.1.1.2": "aix02-svc"} }, "N05", "resolves to aix02-svc", true},
		"no name":           {func(s *fake.State) { delete(s.Hosts, "aix02") }, "N05", "does not resolve", true},
		"a SPOT too new":    {set("aix730202spot", "oslevel_s", "7300-03-01-2520"), "N06", "the master has 7300-02-02", true},
		"an image too new":  {set("aix01_sysb", "oslevel_s", "7300-02-03-2500"), "N06", "the newest SPOT has 7300-02-02", true},
		"a broken resource": {set("aix730202lpp", "Rstate", "unavailable for use"), "N07", "unavailable for use", true},
		"no room":           {func(s *fake.State) { s.FreeMiB = map[string]int64{s.Object("aix01_sysb").Get("location"): 100} }, "N08", "100 MiB", true},
		"a stuck client":    {set("aix02", "Cstate", "customization is being performed"), "N09", "customization", true},
		"an old boot entry": {nil, "N10", "no installation is prepared", true},
		"a firewall":        {nil, "N02", "nimesis (port 1058) at aixnim", false},
		"an unknown client": {nil, "N10", "no such client", true},
		"a mount that fails": {func(s *fake.State) {
			s.Faults = []*fake.Fault{{Command: "mount", Mode: "fail", Text: "mount: 1831-011 access denied for aixnim:/export"}}
		}, "N04", "access denied", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMaster(t, func(s *fake.State) {
				s.Exports = map[string]string{"/export/nim": ""}
				if c.wrong != nil {
					c.wrong(s)
				}
			})
			boot := map[string]string{"an old boot entry": "aix02:bf=/tftpboot/aix02:ip=10.1.1.2:ht=ethernet:sa=10.1.1.9:sm=255.255.255.0:\n",
				"an unknown client": "# old\naix77:bf=/tftpboot/aix77:\n"}[name]
			m.file("etc/bootptab", boot)
			if c.server {
				m.serve()
			}
			r := m.report()
			if c.check == "" && (len(r.Findings) > 0 || r.Passed != len(Checks)) {
				t.Errorf("%+v", r.Findings)
			}
			hit := false
			for _, f := range r.Findings {
				hit = hit || f.Check == c.check && strings.Contains(f.Saw, c.saw)
				if f.Check != c.check && c.server {
					t.Errorf("also found: %+v", f)
				}
			}
			if !hit && c.check != "" {
				t.Errorf("%s is missing: %+v", c.check, r.Findings)
			}
		})
	}
}

// Anything that cannot be checked is reported as such, and counts as neither good nor bad.
func TestVerifyReportsSkippedChecks(t *testing.T) {
	t.Parallel()
	m := newMaster(t, func(s *fake.State) {
		for _, c := range []string{"lssrc", "oslevel", "df", "showmount"} {
			s.Faults = append(s.Faults, &fake.Fault{Command: c, Mode: "fail", Exit: 1, Text: c + " is not well"})
		}
	})
	m.serve()
	r := m.report()
	all := strings.Join(r.NotChecked, "\n")
	for _, want := range []string{"the daemon nimesis: lssrc is not well", "the level of AIX on the master", "free room at", "a mount over NFS: showmount", "BOOTP"} {
		if !strings.Contains(all, want) {
			t.Errorf("%q is missing in\n%s", want, all)
		}
	}
	if len(r.Findings) > 0 {
		t.Errorf("%+v", r.Findings)
	}
	if r.Checks != len(Checks)-3 || r.Passed != r.Checks { // daemons, mounts and free space were not checked, so have not passed
		t.Errorf("%d checks, %d passed", r.Checks, r.Passed)
	}
	client := newMaster(t, func(s *fake.State) { s.Client = true })
	client.serve()
	if r := client.report(); len(r.Findings) > 0 || !strings.Contains(strings.Join(r.NotChecked, "\n"), "the daemons of the master: only the master itself sees it") {
		t.Errorf("%+v", r)
	}
}

// The documentation lists every check.
func TestEveryCheckIsDocumented(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/tasks/nim.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range Checks {
		if !strings.Contains(string(page), "| "+c.ID+" | "+c.Title+" |") {
			t.Errorf("docs/tasks/nim.md does not have | %s | %s |", c.ID, c.Title)
		}
	}
}
