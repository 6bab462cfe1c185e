package webconsole

import (
	"bufio"
	"context"
	"sync/atomic"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
)

// counted counts the status requests to a daemon.
type counted struct {
	*servertest.Backend
	calls atomic.Int64
}

func (c *counted) Status() api.Status {
	c.calls.Add(1)
	return c.Backend.Status()
}

func (c *counted) Wait(ctx context.Context, since uint64) uint64 {
	c.calls.Add(1)
	return c.Backend.Wait(ctx, since)
}

// The work of a node does not grow with the number of open pages.
func TestOpenPagesAddNoDaemonLoad(t *testing.T) {
	b := &counted{Backend: servertest.New(shop())}
	b.OnExplain = func(string, string) (api.Explanation, error) {
		b.calls.Add(1)
		return api.Explanation{}, nil
	}
	br := enter(t, <-serve(t, Config{Clusters: []Cluster{{Client: clientOf(t, b)}}}))
	br.get("1/") // it waits for the first answer of the daemon
	for range 500 {
		res, err := br.http.Get(br.home + "1/group?n=db_rg&live")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = res.Body.Close() })
		if _, err := bufio.NewReader(res.Body).ReadString('\n'); err != nil {
			t.Fatal(err)
		}
	}
	if n := b.calls.Load(); n > 50 { // a slow machine adds two in every pollWait
		t.Errorf("500 pages have caused %d calls", n)
	}
}
