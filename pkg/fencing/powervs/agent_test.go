package powervs

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/powervs"
)

// input includes the options for the fake cloud, so that no test can reach IBM's endpoints. Later lines take
// precedence.
func input(c *fake.Cloud, lines ...string) io.Reader {
	all := []string{"plug=" + fake.ID}
	for name, value := range c.Params() {
		all = append(all, name+"="+value)
	}
	return strings.NewReader(strings.Join(append(all, lines...), "\n"))
}

// expect runs the agent and checks its exit status, that it prints the text, and that it prints no secret.
func expect(t *testing.T, c *fake.Cloud, status int, text string, lines ...string) {
	t.Helper()
	var out bytes.Buffer
	got := Run(t.Context(), nil, input(c, lines...), &out, &out)
	if got != status || !strings.Contains(out.String(), text) {
		t.Errorf("%v: status %d, want %d and %q: %s", lines, got, status, text, &out)
	}
	if strings.Contains(out.String(), fake.Key) || strings.Contains(out.String(), "bearer-") {
		t.Errorf("%v prints a secret: %s", lines, &out)
	}
}

func stateOf(c *fake.Cloud) (now fake.State) {
	c.Do(func(s *fake.State) { now = *s })
	return now
}

func TestOffOnAndReboot(t *testing.T) {
	c := fake.Start(t)
	expect(t, c, 0, "", "action=monitor", "plug=")
	expect(t, c, 0, fake.ID+",lpar1", "action=list")
	expect(t, c, 0, "Status: ON", "action=status")
	expect(t, c, 0, "Powered OFF", "action=off")
	expect(t, c, 2, "Status: OFF", "action=status")
	expect(t, c, 0, "Already OFF", "action=off")
	expect(t, c, 0, "Powered ON", "action=on")
	expect(t, c, 0, "Powered ON")
	want := []string{"immediate-shutdown", "start", "immediate-shutdown", "start"}
	if s := stateOf(c); !slices.Equal(s.Orders, want) || s.Status != "ACTIVE" || s.Tokens != 1 {
		t.Errorf("orders %v, status %s, %d tokens", s.Orders, s.Status, s.Tokens)
	}
}

// The test covers the states named by IBM's own tools, all states of OpenStack (on which the service is built), and
// unknown states.
func TestOnlyAnIdleShutOffInstanceIsOff(t *testing.T) {
	c := fake.Start(t)
	check := func(status, task, health string, want int) {
		c.Do(func(s *fake.State) { s.Status, s.Task, s.Health = status, task, health })
		expect(t, c, want, "", "action=status", "#"+status+" "+task+" "+health)
	}
	for status := range strings.FieldsSeq("ACTIVE REBOOT SOFT_REBOOT HARD_REBOOT") {
		check(status, "", "WARNING", exitDone)
	}
	for _, status := range append(strings.Fields(`BUILD DELETED ERROR MIGRATING PASSWORD PAUSED REBUILD RESCUE RESIZE REVERT_RESIZE
		SHELVED SHELVED_OFFLOADED SOFT_DELETED SUSPENDED UNKNOWN VERIFY_RESIZE WARNING STOPPING NEW_STATE`), "") {
		check(status, "", "OK", exitFailed)
	}
	check("ACTIVE", "powering-off", "OK", exitDone)
	check("SHUTOFF", "", "OK", exitOff)
	check("SHUTOFF", "", "WARNING", exitOff)
	check("SHUTOFF", "powering-on", "OK", exitFailed)
	check("SHUTOFF", "", "CRITICAL", exitFailed)
	check("SHUTOFF", "", "", exitFailed)
}

func TestAcceptedStopThatNeverCompletes(t *testing.T) {
	c := fake.Start(t)
	c.Do(func(s *fake.State) { s.Looks = -1 })
	expect(t, c, 1, `with the task "powering-off"`, "action=reboot", "power_timeout=2")
	if s := stateOf(c); !slices.Equal(s.Orders, []string{"immediate-shutdown"}) {
		t.Errorf("orders %v", s.Orders)
	}
}

func TestOffWaitsThroughIntermediateStates(t *testing.T) {
	for _, before := range []func(*fake.State){
		func(s *fake.State) { s.Status = "ERROR" },
		func(s *fake.State) { s.Status = "MIGRATING"; s.Begin("migrating", "ACTIVE") },
		func(s *fake.State) { s.Status = "SHUTOFF"; s.Begin("powering-on", "ACTIVE") },
	} {
		c := fake.Start(t)
		c.Do(before)
		expect(t, c, 0, "Powered OFF", "action=off")
		if s := stateOf(c); s.Status != "SHUTOFF" || s.Task != "" || len(s.Orders) != 1 {
			t.Errorf("%+v", s)
		}
	}
}

func TestTokens(t *testing.T) {
	c := fake.Start(t)
	c.Do(func(s *fake.State) { s.TokenUses, s.Looks = 2, 5 }) // the tokens expire in the middle of the wait
	expect(t, c, 0, "Powered OFF", "action=off")
	if n := stateOf(c).Tokens; n < 3 {
		t.Errorf("%d tokens", n)
	}
	c.Do(func(s *fake.State) { s.TokenUses, s.IdentityDown = 0, true })
	expect(t, c, 2, "OFF", "action=status") // with the saved one
	files, _ := filepath.Glob(c.Params()["cache_dir"] + "/*")
	if len(files) != 1 || os.Chmod(files[0], 0o666) != nil {
		t.Fatal(files)
	}
	expect(t, c, 1, "503", "action=status") // a file that others can write is not used
	c.Do(func(s *fake.State) { s.IdentityDown, s.TokenSeconds, s.Tokens = false, 0, 0 })
	expect(t, c, 2, "OFF", "action=status")
	expect(t, c, 2, "OFF", "action=status", "cache_dir="+filepath.Join(t.TempDir(), "missing"))
	expect(t, c, 2, "OFF", "action=status")
	if n := stateOf(c).Tokens; n != 3 {
		t.Errorf("%d tokens for three calls, although each has expired at once", n)
	}
}

func TestRetriesAndRateLimits(t *testing.T) {
	c := fake.Start(t)
	c.Do(func(s *fake.State) { s.Faults = []int{502, 0, 500} })
	expect(t, c, 0, "ON", "action=status")
	c.Do(func(s *fake.State) { s.Faults, s.RetryAfter = []int{503, 503, 503, 429, 504, 0}, 1 })
	expect(t, c, 0, "Powered OFF", "action=off")
	if n := stateOf(c).TooEarly; n > 0 {
		t.Errorf("%d calls before the end of Retry-After", n)
	}
	c.Do(func(s *fake.State) { s.Faults = []int{500, 500, 500, 500} })
	expect(t, c, 1, "500", "action=status")
	c.Do(func(s *fake.State) { s.Faults, s.RetryAfter = []int{429}, 3600 })
	expect(t, c, 1, "429", "action=status")
}

func TestFailureNeverCountsAsProof(t *testing.T) {
	c := fake.Start(t)
	expect(t, c, 1, "could not be found", "action=off", "token="+fake.Key+"x")
	expect(t, c, 1, "404", "action=off", "plug="+fake.Workspace)
	expect(t, c, 1, "403", "action=off", "crn="+strings.Replace(fake.CRN, "test1", "test2", 1))
	expect(t, c, 1, "certificate", "action=off", "ca_file=")
	c.Do(func(s *fake.State) { s.ReadOnly = true })
	expect(t, c, 1, "may not do this", "action=off")
	const shutOff = `"status":"SHUTOFF","health":{"status":"OK"}`
	for _, body := range []string{"", "{}", "<html>", `{"pvmInstanceID":"` + fake.Workspace + `",` + shutOff + "}",
		`{"pvmInstanceID":"` + fake.ID + `",` + shutOff} {
		c.Do(func(s *fake.State) {
			s.Instead = func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }
		})
		expect(t, c, 1, "the answer", "action=status")
	}
	c.Do(func(s *fake.State) {
		s.Instead = func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
		}
	})
	expect(t, c, 1, "307", "action=status")
	c.Do(func(s *fake.State) { s.Instead = func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() } })
	expect(t, c, 1, "", "action=status", "shell_timeout=0.05")
}

func TestBadOptionsSendNothing(t *testing.T) {
	c := fake.Start(t)
	for name := range strings.FieldsSeq("action crn instance plug api-type region proxy api_url iam_url ca_file power_timeout delay") {
		expect(t, c, 1, strings.ReplaceAll(name, "-", "_"), "action=validate-all", name+"="+fake.Key)
	}
	expect(t, c, 1, "token", "action=validate-all", "token=")
	expect(t, c, 1, "token", "action=validate-all", "token=@"+fake.Key)
	expect(t, c, 1, "api_url", "action=validate-all", "api_url=http://127.0.0.1:1")
	expect(t, c, 0, "", "action=validate-all", "instance="+fake.Workspace, "nodename=node1")
	var out bytes.Buffer
	if Run(t.Context(), []string{"--token=" + fake.Key}, input(c), &out, &out) != 1 || strings.Contains(out.String(), fake.Key) {
		t.Errorf("a key among the arguments: %s", &out)
	}
	if n := stateOf(c).Tokens; n > 0 {
		t.Errorf("%d tokens were fetched", n)
	}
}

func TestKeyIsReadFromFile(t *testing.T) {
	c, file := fake.Start(t), filepath.Join(t.TempDir(), "key")
	for _, text := range []string{fake.Key + "\n", `{"name": "fence", "apikey": "` + fake.Key + `"}`, `{"Apikey": "` + fake.Key + `"}`} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		expect(t, c, 0, "ON", "action=status", "token=@"+file, "cache_dir=")
	}
	if err := os.Chmod(file, 0o644); err != nil {
		t.Fatal(err)
	}
	expect(t, c, 1, "mode 600", "action=status", "token=@"+file)
}

// This test only builds the URLs; it creates no client.
func TestEndpoints(t *testing.T) {
	for kind, want := range map[string]string{"public": "https://eu-de.power-iaas.cloud.ibm.com https://iam.cloud.ibm.com",
		"private": "https://private.eu-de.power-iaas.cloud.ibm.com https://private.iam.cloud.ibm.com"} {
		var o options
		if err := (givenOptions{"api_type": kind, "region": "eu-de"}).checkEndpoints(&o); err != nil || o.apiURL+" "+o.iamURL != want {
			t.Errorf("%s: %+v %v", kind, o, err)
		}
	}
}

func TestUnknownOptionsAreRefused(t *testing.T) {
	c := fake.Start(t)
	for _, action := range actions {
		if action != "metadata" {
			expect(t, c, 1, `unknown option "dealy", "api_type "; the options are action, token, crn,`, "action="+action, "dealy=5", "api_type =public")
		}
	}
	expect(t, c, 0, "<resource-agent", "action=metadata", "dealy=5") // the cluster looks up the correct spelling in the metadata
	expect(t, c, 1, `"acton"`, "acton=status")                       // the default action would reboot
	for _, line := range []string{fake.Key, fake.Key + "=", "token " + fake.Key, "token:" + fake.Key + "=", "=" + fake.Key} {
		expect(t, c, 1, "unknown option in line ", "action=status", line)
	}
	expect(t, c, 1, `"tokn"`, "action=status", "tokn="+fake.Key)
	if s := stateOf(c); s.Tokens > 0 || len(s.Orders) > 0 {
		t.Errorf("%d tokens were fetched, with the orders %v", s.Tokens, s.Orders)
	}
}

func TestCommonAgentOptionsAreAccepted(t *testing.T) {
	expect(t, fake.Start(t), 0, "Powered OFF", "option=off", "", "  # a comment", "nodename=node1", "nodeid=1", "plug=", "port="+fake.ID,
		"pcmk_host_map=node1:"+fake.ID, "CRM_meta_timeout=20000", "crm_feature_set=3.19.0", "agent=fence_powervs", "verbose=1",
		"verbose-level=2", "debug_file=log", "login_timeout=5", "disable_timeout=true", "power_wait=0", "retry_on=1", "quiet=1")
}
