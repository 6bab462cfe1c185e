package cspoc

import (
	"context"
	"fmt"
	"strings"

	"github.com/docker/go-units"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// ParseSize parses a size into bytes. A unit is required, because a bare 10 is ambiguous.
func ParseSize(text string) (int64, bool) {
	text = strings.TrimSpace(text)
	n, err := units.RAMInBytes(text)
	return n, err == nil && n > 0 && strings.Trim(text, "0123456789.") != ""
}

// ExtendFileSystem makes a file system larger where it is mounted.
func ExtendFileSystem(ctx context.Context, s *session.Session, t *grammar.Target) error {
	c := api.StorageChange{FileSystem: t.Name()}
	if v, ok := s.Take("SIZE"); ok {
		text, more := strings.CutPrefix(strings.TrimSpace(v), "+")
		n, ok := ParseSize(text)
		if !ok {
			return exit.Fail(exit.Incorrect, "SIZE=%s: use a number with a unit (M, G or T, of 1024 each). SIZE=+10G adds 10 GiB, SIZE=50G makes it 50 GiB large", v)
		}
		c.Bytes, c.More = n, more
	}
	// The kernel finishes the resize however long it takes, so it does not help if the node stops waiting.
	op, err := s.Remote(ctx, t.WhatOf(""), api.RemoteRequest{Storage: &c, Timeout: api.MaxRemoteTimeout})
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return s.RemoteJSON(&op)
	}
	for i := range op.Nodes {
		n := &op.Nodes[i]
		switch size := n.Storage; {
		case size == nil || size.After == 0:
		case size.After == size.Before:
			fmt.Fprintf(s.Out, "file system %s still has %s on node %s\n", console.Printable(c.FileSystem), units.BytesSize(float64(size.After)), n.Node)
		default:
			fmt.Fprintf(s.Out, "file system %s has %s on node %s; it had %s\n", console.Printable(c.FileSystem), units.BytesSize(float64(size.After)), n.Node,
				units.BytesSize(float64(size.Before)))
		}
	}
	return s.RemoteEnd(t.WhatOf(""), &op)
}
