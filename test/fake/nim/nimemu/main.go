// Command nimemu emulates the commands of a NIM master for tests, each under its own name (see package test/fake/nim).
package main

import (
	"fmt"
	"os"

	fake "github.com/holdfast-ha/holdfast/test/fake/nim"
)

func main() {
	if fake.Called(os.Args[0]) {
		os.Exit(fake.Main(os.Args))
	}
	if len(os.Args) == 2 {
		if err := fake.Install(os.Args[1], program(), fake.Example()); err != nil {
			fmt.Fprintln(os.Stderr, "nimemu:", err)
			os.Exit(1)
		}
		return
	}
	fmt.Fprintln(os.Stderr, "usage: nimemu DIRECTORY, which makes an example of a master there; or the name of a command by a link beside "+fake.StateName)
	os.Exit(2)
}

func program() string {
	path, err := os.Executable()
	if err != nil {
		return os.Args[0]
	}
	return path
}
