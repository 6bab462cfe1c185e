//go:build !linux

package backupjob

import "github.com/holdfast-ha/holdfast/pkg/maintenance/archive"

func yieldToOthers() {}

var transient []string

func localMounts([]string) (own, virtual []string, err error) { return nil, nil, nil }

func withSubvolumes(points []string, _ archive.Files) []string { return points }

func steadyMounts([]string) (steady []string, all map[string]bool) { return nil, nil }

// disksOf returns nil, because only Linux nodes can parse a Linux mount table.
func disksOf(string) []string { return nil }
