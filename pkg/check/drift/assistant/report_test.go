package assistant

import (
	"errors"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

func TestAnswerIsReadAsThatOfAMonitoringPlugin(t *testing.T) {
	for name, c := range map[string]struct {
		Answer
		want drift.Report
	}{
		"all is well": {Answer{Status: OK, Output: "HTTP OK: 200 | time=1s\nuses: /etc/a/\n"}, drift.Report{Uses: []string{"/etc/a"}}},
		"a plugin":    {Answer{Status: Critical, Output: "HTTP CRITICAL: 503 | time=1s\r\nmore\n"}, drift.Report{Advice: []drift.Advice{{Text: "HTTP CRITICAL: 503"}}}},
		"a code": {Answer{Status: Warning, Output: "start_in_doubt/port: /etc/a: is wrong: 0\nclients_refused: it is full\n"}, drift.Report{Advice: []drift.Advice{
			{Code: "start_in_doubt", Topic: "port", Subject: "/etc/a", Text: "is wrong: 0"}, {Code: "clients_refused", Text: "it is full"}}}},
		"a code that is not an assistant's": {Answer{Status: Warning, Output: "disk_silent: /dev/a: hangs"}, drift.Report{Advice: []drift.Advice{{Text: "disk_silent: /dev/a: hangs"}}}},
		"it does not know":                  {Answer{Status: Unknown, Output: "start_loses_data: x\nno login"}, drift.Report{Unknown: "no login"}},
		"the view is in its way": {Answer{Status: Critical, Output: "start_loses_data: x", Hindered: true},
			drift.Report{Unknown: "it has to write a file, which its private view cannot take"}},
		"it has no view": {Answer{Status: Warning, Output: "full", Exposed: "why"}, drift.Report{Exposed: "why", Advice: []drift.Advice{{Text: "full"}}}},
		"it is silent":   {Answer{Status: 127, Output: ""}, drift.Report{Unknown: "it has ended with status 127, and said nothing"}},
		"a choice":       {Answer{Status: OK, Output: "data: dir: /etc/a: /srv"}, drift.Report{Choices: []drift.Choice{{Name: "dir", File: "/etc/a", Digest: "/SRV"}}}},
	} {
		if got := c.Report(strings.ToUpper); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestExampleOfTheManual(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/tasks/assistants.md")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := exec.LookPath("ksh"); err != nil {
		t.Skip("ksh is not installed")
	}
	script, home := regexp.MustCompile("(?s)```ksh\n(.*?)```").FindSubmatch(page)[1], t.TempDir()
	if err := errors.Join(os.WriteFile(home+"/table", []byte("PROD:"+home+":N\nOLD:/gone:N\n"), 0o600), os.Mkdir(home+"/bin", 0o700),
		os.WriteFile(home+"/bin/oracle", nil, 0o700)); err != nil {
		t.Fatal(err)
	}
	for instance, subject := range map[string]string{"PROD": "", "OLD": "/gone", "NEW": home + "/table"} {
		c := exec.Command("ksh", "-c", string(script), "check", instance, home+"/table")
		out, _ := c.Output()
		r := Answer{Status: c.ProcessState.ExitCode(), Output: string(out)}.Report(nil)
		if subject == "" && (len(r.Uses) != 1 || r.Advice != nil) || subject != "" && (len(r.Advice) != 1 || r.Advice[0].Subject != subject) {
			t.Errorf("%s: %+v", instance, r)
		}
	}
}
