package executor_test

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestLastLineOfAFailureIsCensored(t *testing.T) {
	r, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), CgroupRoot: "none"})
	if err != nil {
		t.Fatal(err)
	}
	r.SetCensor(func(text string, _ bool) string { return strings.ReplaceAll(text, "sesame", "***") })
	o := r.Run(t.Context(), executor.Command{Scope: executor.Scope{Group: "shop", Kind: executor.KindApplication, Name: "app"}, Op: "start",
		Path: "/bin/sh", Args: []string{"-c", "echo bad word sesame; exit 1"}})
	if o.Err == nil || !strings.HasSuffix(o.Err.Error(), `"bad word ***"`) || o.LastLine() != "bad word ***" {
		t.Errorf("%+v", o)
	}
}
