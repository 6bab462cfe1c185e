package aix

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// packagers are stand-ins for the commands that make and install filesets. They run scripts that call the other commands,
// so they do not lock the node's state. Their messages and their file format are the emulator's own.
var packagers = map[string]func(cfg Config, dir string, args []string) error{"mkinstallp": mkinstallp, "installp": installp}

// InstallPackagers adds mkinstallp and installp to a directory of commands. Install leaves them out, because mkinstallp is
// optional on AIX, and the NIM emulator has an installp of its own.
func InstallPackagers(dir, program string) error {
	for name := range packagers {
		if err := os.Symlink(program, filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}

func runPackager(cfg Config, dir, name string, args []string) int {
	err := errors.New("only root can run this command")
	if uid := os.Getenv("AIXEMU_UID"); uid == "0" || uid == "" && os.Getuid() == 0 {
		err = packagers[name](cfg, dir, args)
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		return 1
	}
	return 0
}

// parse reads options as getopt does.
func parse(name, known string, args []string) (*call, error) {
	c := &call{name: name, args: args, err: os.Stderr}
	if !c.options(known) {
		return nil, errors.New("the emulator knows only the flags " + known)
	}
	return c, nil
}

// A fileset is what a package or the node's inventory knows of one.
type fileset struct {
	Name, Level string
	Requisites  map[string]string // fileset -> its lowest level
	Usr, Root   part
}

// A part is a fileset's usr or root part.
type part struct {
	Files   []packedFile
	Scripts map[string]string // by IBM's suffix, such as pre_i
}

type packedFile struct {
	Path string
	Mode os.FileMode
	Data []byte
}
