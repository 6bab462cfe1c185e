package cli

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/check"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func TestMistypedStoreIsNamed(t *testing.T) {
	if got := newLab(t).run("query", "image", "STORE=nope"); got.status != exit.NotFound || !strings.Contains(got.errors, `"nope"`) {
		t.Errorf("%+v", got)
	}
}

func TestCheckWithoutDaemonHasOneStatus(t *testing.T) {
	got := newLab(t).run("--socket", filepath.Join(t.TempDir(), "none"), "-o", "json", "check")
	var out session.ErrorOutput
	if err := json.Unmarshal([]byte(got.errors), &out); err != nil || out.Status != check.CheckUnknown || got.status != out.Status {
		t.Errorf("%+v, %v", got, err)
	}
}
