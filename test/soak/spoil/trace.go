//go:build linux

package main

import (
	"path"
	"regexp"
	"strings"
)

// straceCommand prints successful calls only, each with the name of its process and the paths of its descriptors.
const straceCommand = "strace -f -qq -z -y -Y -s 4096 -e signal=none -e trace=openat,execve,mkdirat,bind,?open,?mkdir"

var (
	tracedCall = regexp.MustCompile(`^\d+<(.*?)> +(\w+)\((?:\w+<(/[^>]*)>, )?[^"]*"([^"]+)"`)
	// A child of systemd has systemd's name, or the unit's in brackets, until it executes the unit's command.
	systemdItself = regexp.MustCompile(`^(systemd|\(.*)$`)
)

// parseTrace returns the paths that were opened, executed or created, except by systemd.
func parseTrace(text string) []string {
	var paths []string
	for row := range strings.Lines(text) {
		match := tracedCall.FindStringSubmatch(row)
		if match == nil {
			continue
		}
		process, call, dir, name := match[1], match[2], match[3], match[4]
		if systemdItself.MatchString(process) && call != "execve" {
			continue
		}
		switch {
		case path.IsAbs(name):
			paths = append(paths, name)
		case dir != "":
			paths = append(paths, dir+"/"+name)
		}
	}
	return paths
}
