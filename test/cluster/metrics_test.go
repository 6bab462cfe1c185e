package cluster

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/footprint"
	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// outOfReach are the series that stay 0 here, because these machines have no clients, programs or strangers, and their
// disks take no time. TestDaemonUsesEveryInstrument in pkg/daemon/metrics covers them.
var outOfReach = regexp.MustCompile(`^holdfast_(connections_|backup_|notifications_|refused_connections_|raft_store_slowest_)`)

var sampleLine = regexp.MustCompile(`(?m)^(holdfast_\w+)(\{.*\})? (\S+)$`)

// noteFedSeries adds the series that are not 0 on some node, by name and with their labels.
func (r *rig) noteFedSeries(fed map[string]bool) {
	for _, m := range r.machines {
		if p := m.process(); p != nil {
			page := httptest.NewRecorder()
			p.metrics.Handler().ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
			for _, line := range sampleLine.FindAllStringSubmatch(page.Body.String(), -1) {
				if line[3] != "0" {
					fed[line[1]], fed[line[1]+line[2]] = true, true
				}
			}
		}
	}
}

// Each series becomes non-zero when the thing that it counts happens.
func TestClusterUpdatesEveryMetric(t *testing.T) {
	fed := map[string]bool{}
	observe := func(r *rig, d time.Duration) {
		for range d / (250 * time.Millisecond) {
			time.Sleep(250 * time.Millisecond)
			r.noteFedSeries(fed)
		}
	}
	inBubble(t, options{fence: true, metrics: true, snapshots: true}, func(r *rig) {
		r.await(5*time.Minute, "the fence device was checked", func() bool {
			fences := r.status().Fences
			return len(fences) == 1 && fences[0].State == api.FenceAnswers
		})
		r.snag(&snag{node: "n2", op: "start", resource: "g1_app", err: errors.New("it does not start")}, 1)
		r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n2"})
		observe(r, 2*time.Second)
		r.machines[r.victim(true)].crash()
		observe(r, 5*time.Second)
	})
	inBubble(t, options{metrics: true}, func(r *rig) { // no fence device, so that silent nodes stay up
		r.machines[r.victim(false)].pause(500 * time.Millisecond)
		observe(r, 2*time.Second)
		leader := r.victim(true)
		r.lan.Isolate(leader)
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if r.machines[leader].agent().Confirm(ctx) == nil {
			r.fatal("a leader that is cut off was confirmed")
		}
		observe(r, 5*time.Second)
	})
	inBubble(t, options{nodes: 2, groups: []string{"g1 n1 n2", "g2 n2 n1"}, metrics: true}, func(r *rig) {
		r.addBackup(nil)
		observe(r, time.Second)
		for _, m := range r.machines {
			defer m.disturb(&diskTrouble{what: "gone", err: syscall.EIO, path: "/dev/repo"})()
		}
		r.await(2*time.Minute, "the spare volume is in use", r.uses("repo2"))
		observe(r, time.Second)
	})
	conditioned := options{nodes: 2, witnesses: 1, metrics: true, groups: []string{"g1 n1 n2"}, order: ", conditions: [c]",
		more: "conditions:\n  - {name: c, processes: [haproxy]}"}
	inBubbleWith(t, conditioned, func(r *rig) {
		haproxy := &proxy{}
		haproxy.start()
		machine := &footprint.Machine{Root: t.TempDir(), Processes: footprint.Proc{}, Mounts: func() ([]mtab.Mount, error) { return nil, nil }} // it shows no ports
		r.router = &router{equip: func(_ string, o *daemon.Options) { o.Processes, o.Looker = haproxy, machine }}
	}, func(r *rig) { observe(r, 10*time.Second) })
	withDatabaseOn(t, options{nodes: 2, witnesses: 1, groups: []string{}, metrics: true}, func(r *rig) { observe(r, time.Second) })
	want := slices.DeleteFunc(metrics.Names(), func(name string) bool {
		// In fake time a step may take no time, so a histogram's sum may be 0.
		return !strings.HasPrefix(name, "holdfast_") || outOfReach.MatchString(name) || strings.HasSuffix(name, "_sum")
	})
	for _, phase := range metrics.Phases {
		want = append(want, `holdfast_transition_duration_seconds_count{phase="`+phase+`"}`)
	}
	for _, name := range want {
		if !fed[name] {
			t.Errorf("%s was always 0, or missing", name)
		}
	}
}
