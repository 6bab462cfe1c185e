package cli

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

func TestPlanNeverPromisesNoStopForUntriedCondition(t *testing.T) {
	changes := []api.Change{{Op: "add", Class: "condition", Name: "proxy"}}
	for says, trialErr := range map[string]error{
		"!! group web stops":                          nil,
		"a service may stop if a new condition fails": api.Errorf(api.CodeForbidden, "this needs the role admin"),
	} {
		l := newLab(t)
		l.backend.OnDiff = func(api.DefinitionText) (api.Diff, error) {
			return api.Diff{Changes: changes, Untried: []string{"proxy"}}, nil
		}
		l.backend.Own = []api.Answer{api.CallTrial.Of(func(context.Context, api.TrialRequest) (api.Diff, error) {
			return api.Diff{Changes: changes, Disruptive: []string{"group web stops on node node1"}}, trialErr
		})}
		text, err := config.EncodeCluster(l.def())
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(t.TempDir(), "cluster.yaml")
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		if got := l.run("apply", "-f", file, "--plan"); !strings.Contains(got.out, says) || strings.Contains(got.out, "no service stops") {
			t.Errorf("want %q, got %q %q", says, got.out, got.errors)
		}
	}
}

func TestVerifyOfFileWithoutDaemonNamesTheWay(t *testing.T) {
	l := newLab(t)
	file := filepath.Join(t.TempDir(), "cluster.yaml")
	if err := os.WriteFile(file, []byte(twoGroups), 0o600); err != nil {
		t.Fatal(err)
	}
	l.socket += "-absent"
	if got := l.run("verify", "cluster", "FILE="+file); got.status == 0 || !strings.Contains(got.errors, "add DAEMON=no") {
		t.Errorf("%d %q", got.status, got.errors)
	}
}
