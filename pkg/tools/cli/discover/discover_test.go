package discover

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/pkg/resource/ocf"
)

// testMachine installs files below a temporary directory. A text that begins with "->" makes a link.
func testMachine(t *testing.T, files map[string]string) (Machine, string) {
	t.Helper()
	root := executortest.ScriptDir(t)
	for name, text := range files {
		path := filepath.Join(root, name)
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if target, link := strings.CutPrefix(text, "->"); link && err == nil {
			err = os.Symlink(target, path)
		} else if err == nil {
			err = os.WriteFile(path, []byte(strings.ReplaceAll(text, "ROOT", root)), 0o755)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return Machine{OCFRoot: root + "/ocf", TypeDir: root + "/types", UnitDirs: []string{root + "/etc", root + "/lib"},
		FenceDirs: []string{root + "/sbin"}, ManDir: root + "/man"}, root
}

func ocfAgent(parameters, actions string) string {
	return `#!/bin/sh
touch ROOT/ran
cat <<END
<resource-agent name="x"><shortdesc>A test agent</shortdesc><parameters>` + parameters + `</parameters>
<actions><action name="start" timeout="2min"/>` + actions + `</actions></resource-agent>
END
`
}

func TestDescribeAgent(t *testing.T) {
	m, _ := testMachine(t, map[string]string{
		"ocf/resource.d/site/Shop": ocfAgent(`<parameter name="dir" required="1"/>
			<parameter name="port" required="1"><content type="integer" default="$((40+40))"/></parameter>`, ""),
		"ocf/resource.d/site/twice":       ocfAgent("", ""),
		"ocf/resource.d/other/twice":      ocfAgent("", ""),
		"ocf/resource.d/site/replica":     ocfAgent("", `<action name="promote"/>`),
		"ocf/resource.d/site/scored":      ocfAgent("", "") + "true || crm_attribute -n x\n",
		"ocf/resource.d/site/broken":      "#!/bin/sh\necho no library >&2; exit 5\n",
		"ocf/resource.d/site/web":         ocfAgent("", ""),
		"types/counter/type.yaml":         "name: counter\nparameters: [{name: file, required: true}]\n",
		"types/counter/start":             "#!/bin/sh\n",
		"types/counter/stop":              "#!/bin/sh\n",
		"types/counter/monitor":           "#!/bin/sh\n",
		"lib/web.service":                 "[Unit]\nDescription=Web\n[Service]\nTimeoutSec=5\n",
		"etc/web.service.d/a.conf":        "[Service]\nTimeoutStopSec=9\n",
		"etc/httpd.service":               "->../lib/web.service",
		"lib/old.service":                 "[Unit]\n",
		"etc/old.service":                 "->/dev/null",
		"lib/db.service":                  "[Service]\nType=oneshot\nRemainAfterExit=on\nExecStart=/bin/true\n",
		"lib/db@.service":                 "[Unit]\nDescription=Database %i\nPartOf=db.service\n",
		"etc/x.target.wants/db@a.service": "->../../lib/db@.service",
		"lib/job.service":                 "[Service]\nType=oneshot\n",
	})
	for _, c := range []struct {
		word   string
		usable bool
		want   string // in the description or the error
	}{
		{"shop", true, "clmgr add resource_group shop_rg AGENT=ocf:site:Shop PARAMS=dir:DIR\n"},
		{"site:twice", true, "AGENT=ocf:site:twice"},
		{"twice", false, "ambiguous; use one of: ocf:other:twice, ocf:site:twice"},
		{"replica", false, "does not promote"},
		{"scored", true, "Pacemaker's crm_attribute"},
		{"broken", false, "no library"},
		{"counter", true, "AGENT=user:counter PARAMS=file:FILE"},
		{"web", true, "there is also systemd:web"},
		{"systemd:web.service", true, "TimeoutStartSec=5 TimeoutStopSec=9"},
		{"httpd", true, "AGENT=systemd:web\n"},
		{"old", false, "systemctl unmask old.service"},
		{"db", false, "use systemd:db@INSTANCE or systemd:db@a"},
		{"db@", true, "AGENT=systemd:db@INSTANCE"},
		{"db@b", true, "Database b"},
		{"job", false, "runs once"},
		{"shpo", false, "has no agent"},
		{"../other/twice", false, "has no agent"},
		{"ocf:site:db", false, "has no agent"},
	} {
		d, err := m.DescribeAgent(t.Context(), c.word)
		got := strings.Join(append(d.Notes, d.Summary, d.Details, d.Example), "\n") + "\n"
		if err != nil {
			got = err.Error()
		}
		if d.Usable != c.usable || (d.Example != "") != c.usable || !strings.Contains(got, c.want) {
			t.Errorf("%s: usable %v, %q; want %v, %q", c.word, d.Usable, got, c.usable, c.want)
		}
	}
	d, _ := m.DescribeAgent(t.Context(), "Shop")
	if len(d.Parameters) != 2 || d.Parameters[1].Default != "80" || !slices.Equal(d.TimeLimits, []TimeLimit{{"start", 120}}) {
		t.Errorf("%+v", d)
	}
	if all := m.Agents(); slices.Contains(all, "systemd:httpd") || !slices.Contains(all, "systemd:db@a") {
		t.Errorf("the list must have instances but no aliases: %q", all)
	}
}

func TestListsRunOnlyAgentsWithoutReadableSummary(t *testing.T) {
	m, root := testMachine(t, map[string]string{
		"ocf/resource.d/site/shop":    ocfAgent("", ""),
		"ocf/resource.d/site/azure-x": "#!/bin/sh\ntouch ROOT/ran\n",
		"man/man7/ocf_site_azure-x.7": ".SH NAME\nocf_site_azure-x \\- Of a cloud\n",
		"sbin/fence_known":            "#!/bin/sh\ntouch ROOT/ran\n",
		"man/man8/fence_known.8":      ".SH NAME\nfence_known \\- From the manual\n",
		"sbin/fence_kdump_send":       "#!/bin/sh\ntouch ROOT/ran\n",
		"sbin/fence_site":             "#!/bin/sh\necho '<resource-agent shortdesc=\"From the agent\"></resource-agent>'\n",
	})
	var got []string
	for _, d := range slices.Concat(m.ListAgents(t.Context()), m.ListFenceAgents(t.Context())) {
		got = append(got, d.Summary)
	}
	if want := []string{"Of a cloud", "A test agent", "From the manual", "From the agent"}; !slices.Equal(got, want) {
		t.Errorf("%q; want %q", got, want)
	}
	if _, err := m.DescribeFenceAgent(t.Context(), root+"/sbin/fence_kdump_send"); err == nil {
		t.Error("fence_kdump_send was described")
	}
	if _, err := os.Stat(root + "/ran"); err == nil {
		t.Error("a program was run without need")
	}
}

func TestWritableAgentIsNotRun(t *testing.T) {
	m, root := testMachine(t, map[string]string{"ocf/resource.d/site/shop": ocfAgent("", "")})
	if err := os.Chmod(root+"/ocf/resource.d/site/shop", 0o777); err != nil {
		t.Fatal(err)
	}
	d, err := m.DescribeAgent(t.Context(), "shop")
	if _, notRun := os.Stat(root + "/ran"); err != nil || d.Usable || notRun == nil {
		t.Errorf("%+v, %v, %v", d, err, notRun)
	}
}

// The list reads the text of real agents instead of running them, and must come to the same result.
func TestListAgreesWithInstalledAgents(t *testing.T) {
	m := Machine{OCFRoot: Local().OCFRoot}
	list := slices.DeleteFunc(m.ListAgents(t.Context()), func(d Description) bool {
		name, ok := strings.CutPrefix(d.Agent, "ocf:heartbeat:")
		return !ok || ocf.OfCloud(name)
	})
	if len(list) == 0 {
		t.Skip("resource-agents is not installed")
	}
	for i, quick := range list {
		if testing.Short() && i%10 != 0 {
			continue
		}
		full, err := m.DescribeAgent(t.Context(), quick.Agent)
		if err != nil || full.Summary != quick.Summary || full.Usable != quick.Usable {
			t.Errorf("%s is listed as %q, %v, but described as %q, %v: %v %v", quick.Agent, quick.Summary, quick.Usable,
				full.Summary, full.Usable, full.Notes, err)
		}
	}
}
