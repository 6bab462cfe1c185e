package client

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// Timeline returns where each group ran in the last week.
func Timeline(ctx context.Context, c *Client) (api.Timeline, error) {
	return ask(ctx, c, api.CallTimeline, api.Nothing{})
}

// Settings returns the attributes of a group and its resources, without secrets.
func Settings(ctx context.Context, c *Client, group string) (api.Settings, error) {
	return ask(ctx, c, api.CallSettings, api.SettingsQuery{Group: group})
}

// LastVerification returns the result of the newest verification.
func LastVerification(ctx context.Context, c *Client) (api.LastVerification, error) {
	return ask(ctx, c, api.CallLastVerification, api.Nothing{})
}
