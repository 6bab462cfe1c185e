package webconsole

import (
	"context"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/manual"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

const shopFile = `name: shop
nodes:
  - {name: node1, addresses: {net1: 10.77.1.1/24}}
  - {name: node2, addresses: {net1: 10.77.1.2/24}}
  - {name: node3, addresses: {net1: 10.77.1.3/24}}
networks: [net1]
service_ips: [{name: db_rg_svc, address: 10.77.1.100, network: net1}]
application_controllers: [{name: db_rg_app, agent: "ocf:heartbeat:pgsql", params: {password: hunter2}, monitors: [watch]}]
application_monitors: [{name: watch, type: custom, monitor_method: /ha/mon, monitor_interval: 10s, restart_interval: 600s}]
resource_groups: [{name: db_rg, nodes: [node1, node2], service_ips: [db_rg_svc], applications: [db_rg_app]}]
`

// stored returns a file as the cluster gives it back.
func stored(t *testing.T, file string) string {
	d, err := config.DecodeCluster("", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	text, err := session.Encode(d)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// editor returns a backend that compares definitions, and the configuration of a console with forms.
func editor(t *testing.T, role api.Role) (*servertest.Backend, Config) {
	b := servertest.New(shop())
	b.SetYAML(stored(t, shopFile))
	answers(b, api.CallHealth, api.Health{Role: role}, nil)
	compare := func(_ context.Context, text api.DefinitionText) (api.Diff, error) {
		active, version := b.YAML()
		from, _ := session.DecodeStored("", []byte(active))
		to, err := config.DecodeCluster("", []byte(text.YAML))
		d := api.Diff{Version: version}
		for _, c := range config.Diff(from, to) {
			d.Changes = append(d.Changes, api.Change{Op: c.Op, Class: c.Class, Name: c.Name, Attr: c.Attribute, From: c.Old, To: c.New})
		}
		d.Same = d.Changes == nil
		return d, err
	}
	b.Own = append(b.Own, api.CallDiff.Of(compare),
		api.CallTrial.Of(func(ctx context.Context, q api.TrialRequest) (api.Diff, error) {
			return compare(ctx, api.DefinitionText(q))
		}))
	return b, Config{Clusters: []Cluster{{Client: clientOf(t, b)}}, Location: time.UTC,
		Env: &session.Env{Getenv: func(string) string { return "" }, LogDir: t.TempDir(), Calmness: time.Millisecond}}
}

var inputs = regexp.MustCompile(`<(?:input|button)[^>]* name="([^"]+)" value="([^"]*)"`)

// filled returns what a browser would send from a page, after typing some values.
func filled(page string, typed ...string) url.Values {
	form := url.Values{}
	for _, m := range inputs.FindAllStringSubmatch(page, -1) {
		form.Set(m[1], html.UnescapeString(m[2]))
	}
	for i := 0; i+1 < len(typed); i += 2 {
		form.Set(typed[i], typed[i+1])
	}
	return form
}

const changeWatch = "1/edit?op=modify+application_monitor&n=watch"

func TestChangeIsShownFirstAndMadeOnce(t *testing.T) {
	b, cfg := editor(t, api.RoleAdmin)
	br := enter(t, <-serve(t, cfg))
	_, form := br.get("1/" + br.link("1/setup", "edit?n=watch"))
	_, _, plan := br.post(changeWatch, filled(form, "MONITORINTERVAL", "5", "REASON", "it's slow"))
	for _, want := range []string{"0 to add, 1 to change, 0 to delete; no service stops", "application_monitor watch MONITORINTERVAL: 10 → 5",
		"clmgr modify application_monitor watch MONITORINTERVAL=5 &#39;REASON=it"} {
		if _, version := b.YAML(); !strings.Contains(words(plan), want) || version != 1 {
			t.Fatalf("version %d, or the plan lacks %q:\n%s", version, want, words(plan))
		}
	}
	var clicks sync.WaitGroup
	for range 3 {
		clicks.Go(func() {
			if status, _, page := br.post(changeWatch, filled(plan)); status != http.StatusSeeOther {
				t.Errorf("a click: %d\n%s", status, words(page))
			}
		})
	}
	clicks.Wait()
	br.shows("1/result?id="+filled(plan).Get("id"), "Done", "Go back to an earlier definition")
	if text, version := b.YAML(); version != 2 || !strings.Contains(text, "monitor_interval: 5s") || !strings.Contains(text, "hunter2") {
		t.Errorf("version %d:\n%s", version, text)
	}
}

func TestMistakeStandsAtItsField(t *testing.T) {
	b, cfg := editor(t, api.RoleAdmin)
	br := enter(t, <-serve(t, cfg))
	const add = "1/edit?op=add+resource_group"
	for _, tc := range []struct {
		page, field string
		typed       []string
	}{
		{changeWatch, "MONITORINTERVAL", []string{"MONITORINTERVAL", "<often>"}},
		{changeWatch, "NAME", []string{"NAME", "a b"}},
		{"1/edit?op=modify+resource_group&n=db_rg", "NODES", []string{"NODES", "node1,node9"}},
		{"1/edit?op=delete+application_monitor&n=watch", "", nil},
		{"1/edit?op=delete+service_ip&n=db_rg_svc", "FORCE", []string{"REASON", "old"}},
		{add, "NAME", []string{"ADDRESS", "10.77.1.101"}},
		{add, "NAME", []string{"NAME", "--force", "ADDRESS", "10.77.1.101"}},
		{add, "NAME", []string{"NAME", "db_rg", "ADDRESS", "10.77.1.101"}},
		{add, "ADDRESS", []string{"NAME", "web", "ADDRESS", "10.9.9.9"}},
		{add, "ADDRESS", []string{"NAME", "web", "ADDRESS", "10.77.1.100"}},
		{add, "AGENT", []string{"NAME", "web", "AGENT", "nginx!"}},
		{add, "PORT", []string{"NAME", "web", "AGENT", "systemd:nginx", "PORT", "http"}},
		{add, "MOUNT_POINT", []string{"NAME", "web", "DEVICE", "/dev/sdb"}},
		{add, "STOP", []string{"NAME", "web", "START", "/opt/start"}},
	} {
		_, form := br.get(tc.page)
		status, _, page := br.post(tc.page, filled(form, tc.typed...))
		if tc.field == "" {
			if !strings.Contains(words(page), "1 to delete") {
				t.Errorf("%s: %s", tc.page, words(page))
			}
			continue
		}
		if status != http.StatusUnprocessableEntity || !strings.Contains(page, `<div id="d-`+tc.field+`"><p class="mistake">`) {
			t.Errorf("%v: %d, and no mistake at %s: %.400s", tc.typed, status, tc.field, words(page))
		}
		for i := 0; i < len(tc.typed); i += 2 {
			if got := filled(page).Get(tc.typed[i]); got != tc.typed[i+1] {
				t.Errorf("%v: %s has become %q", tc.typed, tc.typed[i], got)
			}
		}
	}
	if _, version := b.YAML(); version != 1 {
		t.Errorf("the definition has version %d", version)
	}
}

func TestChangeOfSomebodyElseIsAConflict(t *testing.T) {
	for _, afterPlan := range []bool{false, true} {
		b, cfg := editor(t, api.RoleAdmin)
		br := enter(t, <-serve(t, cfg))
		_, page := br.get(changeWatch)
		mine := filled(page, "MONITORINTERVAL", "5")
		if afterPlan {
			_, _, page = br.post(changeWatch, mine)
			mine = filled(page)
		}
		b.ChangeYAML(stored(t, strings.NewReplacer("10s", "20s", "/ha/mon", "/ha/theirs").Replace(shopFile)))
		status, _, page := br.post(changeWatch, mine)
		if now := filled(page); status != http.StatusConflict || now.Get("MONITORINTERVAL") != "5" || now.Get("MONITORMETHOD") != "/ha/theirs" ||
			!strings.Contains(page, "Someone else has set this to “20” meanwhile") {
			t.Fatalf("%d\n%s", status, words(page))
		}
		if _, _, plan := br.post(changeWatch, filled(page)); !strings.Contains(words(plan), "Difference application_monitor watch MONITORINTERVAL: 20 → 5 The same by hand") {
			t.Errorf("the next plan:\n%s", words(plan))
		}
	}
}

// The other change comes after the console's last look, so only the command itself can notice it.
func TestCommandChangesOnlyTheDefinitionThatWasSeen(t *testing.T) {
	b, cfg := editor(t, api.RoleAdmin)
	o := newConsole(t.Context(), cfg).one(new(http.Request), 0, news{})
	inv, end, err := manual.TakeInventory(t.Context(), o.session(nil))
	defer end()
	d, _, draftErr := newDraft(inv, "modify application_monitor", "watch", url.Values{"MONITORINTERVAL": {"5"}})
	if err != nil || draftErr != nil {
		t.Fatal(err, draftErr)
	}
	b.ChangeYAML(strings.Replace(shopFile, "10s", "20s", 1))
	if err := d.run(t.Context(), o.session(nil)); exit.CodeOf(err) != api.CodeConflict {
		t.Errorf("got %v", err)
	}
}

func TestFormsAreShortAndHaveWordsButNoSecrets(t *testing.T) {
	_, cfg := editor(t, api.RoleAdmin)
	br := enter(t, <-serve(t, cfg))
	br.shows("1/edit?op=modify+resource_group&n=db_rg", "Fallback to higher priority node in the list (FBHPN)", "There are: node1, node2, node3")
	br.shows("1/edit?op=add+service_ip", "There is: net1")
	if _, page := br.get("1/edit?op=add+resource_group"); strings.Count(page[:strings.Index(page, "<details")], `class="field"`) > 10 {
		t.Errorf("the first form is long:\n%s", words(page))
	}
	const app = "1/edit?op=modify+application_controller&n=db_rg_app"
	_, form := br.get(app)
	if _, _, plan := br.post(app, filled(form, "START_TIMEOUT", "99")); strings.Contains(form+plan, "hunter2") || !strings.Contains(plan, "db_rg_app START_TIMEOUT=99</code>") {
		t.Error(form, plan)
	}
}

func TestOnlyAdministratorsGetForms(t *testing.T) {
	for role, pages := range map[api.Role][]string{api.RoleOperate: {"1/setup", changeWatch},
		api.RoleAdmin: {"1/edit?op=delete+cluster", "1/edit?op=add+client", "1/edit?op=modify+application_monitor&n=gone"}} {
		_, cfg := editor(t, role)
		br := enter(t, <-serve(t, cfg))
		for _, page := range pages {
			got, _ := br.get(page)
			if sent, _, _ := br.post(page, nil); got != http.StatusNotFound || sent < http.StatusBadRequest {
				t.Errorf("%s gets %s: %d, %d", role, page, got, sent)
			}
		}
	}
}
