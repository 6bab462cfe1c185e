package monitor

import (
	"context"
	"errors"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
)

type silentDirectory struct{}

func (silentDirectory) ID(context.Context, users.Kind, string) (int, error) {
	return 0, users.ErrSilent
}

func TestSilentDirectoryFailsNoApplication(t *testing.T) {
	directory = silentDirectory{}
	defer func() { directory = users.System }()
	m := &cluster.ApplicationMonitor{Name: "m", Processes: []string{"hfmon-silent"}, Owner: "appadm"}
	if state, why := probeProcesses(t.Context(), Config{}, m); state != StateStopped {
		t.Errorf("without a process: %v, %s", state, why)
	}
	app := &application{t: t, path: program(t, "hfmon-silent")}
	defer app.killAll()
	app.start()
	if found, missing, _ := match(t.Context(), Config{}, m, Older); len(found) != 1 {
		t.Errorf("the monitor would report a failure: %s", missing)
	}
	if state, why := probeProcesses(t.Context(), Config{}, m); state != StateUnknown {
		t.Errorf("a process that may be another user's: %v, %s", state, why)
	}
	if p, err := new(Census).Find(Search{Names: m.Processes, Owner: m.Owner}); !errors.Is(err, users.ErrSilent) {
		t.Errorf("a condition finds %+v, %v", p, err)
	}
}
