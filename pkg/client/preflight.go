package client

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// Preflight says what must be done on the nodes before a group is added.
func Preflight(ctx context.Context, c *Client, r api.PreflightRequest) (api.Preflight, error) {
	return ask(ctx, c, api.CallPreflight, r)
}
