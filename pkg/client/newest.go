package client

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// askOther is how long Newest waits for the other nodes.
const askOther = 3 * time.Second

// Newest is like Status, but prefers a node that is up to date. Over the network, if the answering node has lost touch
// with the cluster, it asks all others at once. If none knows more, it returns the first answer; check
// api.Cluster.Stale.
func (c *Client) Newest(ctx context.Context) (api.Status, error) {
	first, err := c.Status(ctx)
	if err != nil || c.access == nil || !first.Cluster.Stale() {
		return first, err
	}
	ctx, cancel := context.WithTimeout(ctx, askOther)
	defer cancel()
	current := make(chan api.Status, len(c.access.Nodes))
	var asking sync.WaitGroup
	for _, n := range c.access.Nodes {
		if n.Name != first.Cluster.LocalNode {
			asking.Go(func() {
				if st, ok := c.access.ask(ctx, n.Name); ok {
					current <- st
					cancel()
				}
			})
		}
	}
	if asking.Wait(); len(current) > 0 {
		return <-current, nil
	}
	return first, nil
}

// ask returns one node's status, and whether it is up to date.
func (a *Access) ask(ctx context.Context, node string) (api.Status, bool) {
	c, err := a.Remote(node)
	if err != nil {
		return api.Status{}, false
	}
	defer c.Close()
	st, err := c.Status(ctx)
	return st, err == nil && !st.Cluster.Stale()
}
