package client

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// FormatMirror prepares both disks of a mirrored disk, or says what that would do.
func FormatMirror(ctx context.Context, c *Client, r api.FormatMirror) (api.MirrorFormatting, error) {
	return ask(ctx, c, api.CallFormatMirror, r)
}
