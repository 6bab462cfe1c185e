package executor_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

func TestDebugLogContainsNoProgramSecrets(t *testing.T) {
	for _, status := range []string{"0", "3"} {
		var log bytes.Buffer
		logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		r, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), Node: "n1", Logger: logger})
		must(t, err)
		script := executortest.Script(t, executortest.ScriptDir(t), "s", "echo login password=MARK1; echo retry token=MARK2; exit "+status)
		r.Run(t.Context(), executor.Command{Scope: app, Op: "run", Path: script, Unrecorded: true})
		if got := log.String(); strings.Contains(got, "MARK") || !strings.Contains(got, "login password=***") {
			t.Errorf("exit %s: %s", status, got)
		}
	}
}
