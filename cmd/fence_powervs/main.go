// Command fence_powervs is a fence agent for instances of IBM Power Virtual Server. See docs/tasks/powervs.md.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/holdfast-ha/holdfast/pkg/fencing/powervs"
	"github.com/holdfast-ha/holdfast/pkg/util/buildinfo"
)

var version string // set by make

func main() {
	if buildinfo.Asked(os.Args[1:]) {
		fmt.Println("fence_powervs", buildinfo.Version(version))
		return
	}
	os.Exit(powervs.Run(context.Background(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}
