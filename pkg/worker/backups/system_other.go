//go:build !linux

package backups

import "github.com/holdfast-ha/holdfast/pkg/archive"

func yieldToOthers() {}

var transient []string

func localMounts([]string) (own, virtual []string, err error) { return nil, nil, nil }

func withSubvolumes(points []string, _ archive.Files) []string { return points }

func steadyMounts([]string) (steady []string, all map[string]bool) { return nil, nil }

// disksOf is empty, because only Linux nodes can read the mount table of Linux.
func disksOf(string) []string { return nil }
