// Command lvmemu emulates lvm or dmsetup, depending on the name under which it is invoked. See package lvm.
package main

import (
	"os"

	"github.com/holdfast-ha/holdfast/test/fake/lvm"
)

func main() { os.Exit(lvm.Main(os.Args)) }
