package evidence

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

// hungDisk stands in for a child that answers only when the channel is closed.
type hungDisk chan struct{}

func (h hungDisk) Look(context.Context, string, drift.Site, json.RawMessage) (json.RawMessage, error) {
	<-h
	return json.Marshal("clean")
}

func TestHungDiskHoldsUpOneMessageBriefly(t *testing.T) {
	inRig(t, nil, func(_ *rig, n1, _ *machine) {
		disk := make(hungDisk)
		e, began := &Evidence{Member: n1.Member, needs: Needs{Looker: disk}}, time.Now()
		for range 3 {
			if got := e.LastWords("sesame in /etc/shop/main:1", false); strings.Contains(got, "sesame") || !strings.Contains(got, "/etc/shop/main:1") {
				t.Error(got)
			}
		}
		if got := e.LastWords("no space", true); got != "no space" || time.Since(began) != lastWordsLimit {
			t.Error(got, time.Since(began))
		}
		close(disk)
		if synctest.Wait(); e.LastWords("sesame", true) != "clean" {
			t.Error("the child is not asked again")
		}
	})
}
