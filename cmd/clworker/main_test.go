package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

func TestEveryCommandRefusesNewerOrder(t *testing.T) {
	order := fmt.Sprintf(`{"do":"serve","order_version":%d}`, worker.Version+1)
	for _, args := range [][]string{{"backup"}, {"notify"}, {"survey"}, {"choose-disk"}, {"rescue", "boot"},
		{"rescue", "make"}, {"rescue", "send", order, "system/n1/1"}} {
		var out, said strings.Builder
		status := run(args, strings.NewReader(order), &out, &said)
		if status != 1 || !strings.Contains(said.String(), worker.ErrNewer.Error()) {
			t.Errorf("%q: status %d: %s", args, status, &said)
		}
		if args[0] == "backup" && !strings.Contains(out.String(), worker.ErrNewer.Error()) {
			t.Errorf("the node that asks the keeper is not told: %q", &out)
		}
	}
}

func TestUpdateRefusesNewerOrder(t *testing.T) {
	dir := t.TempDir()
	if err := durable.Save(filepath.Join(dir, orders.InstallFile), orders.FileFormat+1, &orders.Install{}); err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	if run([]string{"update", dir}, nil, &said, &said) != 1 || !strings.Contains(said.String(), "reads only formats") {
		t.Error(&said)
	}
}

// Daemons that predate clworker write orders without a version.
func TestOrderWithoutVersionIsCarriedOut(t *testing.T) {
	dir := t.TempDir()
	order := fmt.Sprintf(`{"do":"list","report":%q,"store":%q,"owner":"c"}`, dir+"/report", dir)
	var said strings.Builder
	status := run([]string{"backup"}, strings.NewReader(order), &said, &said)
	if r := orders.ReadReport(dir + "/report"); status != 0 || !r.Done || !strings.Contains(r.Error, "not a store") {
		t.Errorf("status %d, %+v: %s", status, r, &said)
	}
}
