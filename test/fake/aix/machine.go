package aix

import (
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Register the commands for the machine itself: its devices and its shutdown.

func init() {
	commands["cfgmgr"] = command{play: cfgmgr, flags: "vl:", usage: "cfgmgr [-l Name] [-v]", from: []Belief{
		{"a disk has a raw device, and a block device that is read through the node's own cache", "IBM's page on the rhdisk special file", Proven},
		{"the PVID is in the disk's first block, at 0x80, and is read from there", "ibm.com/support/pages/node/6569263", Proven}}}
	commands["drmgr"] = command{play: drmgr, flags: "*", from: []Belief{{"-i SCRIPT installs a copy of a DLPAR script, -u NAME removes it", fromMemory, Likely}}}
	commands["shutdown"] = command{play: shutdown, flags: "Fhr", usage: "shutdown [-F] [-h] [-r]", from: []Belief{
		{"it runs /etc/rc.shutdown first, and stops if that fails", "IBM's page on the command, AIX 4.3", Proven},
		{"it does not run one that is not executable", fromMemory, Guessed}}}
}

func drmgr(c *call) int {
	switch {
	case len(c.args) >= 2 && c.args[0] == "-i":
		c.ODM.MigrationScript = filepath.Base(c.args[1])
	case len(c.args) == 2 && c.args[0] == "-u" && c.args[1] == c.ODM.MigrationScript:
		c.ODM.MigrationScript = ""
	default:
		return c.fail(1, "Usage: drmgr {-i script_name [-f] | -u script_name}")
	}
	return 0
}

// DiskFile returns the file that holds the content of a shared disk.
func (c Config) DiskFile(pvid string) string { return filepath.Join(c.Shared, "disk."+pvid) }

// cfgmgr creates the devices of the disks that have a size. The raw device leads to the shared content. The block
// device acts as a worst-case cache: it never shows another node's writes, and seeking to its end gives 0. A disk whose
// first block has been overwritten has lost its PVID.
func cfgmgr(c *call) int {
	for _, h := range keys(c.ODM.Disks) {
		pvid := c.ODM.Disks[h]
		d := c.Shared.Disks[pvid]
		if d == nil || d.Megabytes == 0 || c.Config.Devices == "" {
			continue
		}
		kept, err := hasPVID(c.Config.DiskFile(pvid), pvid, d.Megabytes<<20)
		raw := filepath.Join(c.Config.Devices, "r"+h)
		_ = os.Remove(raw) // left over from an earlier run
		err = errors.Join(err, os.Symlink(c.Config.DiskFile(pvid), raw), os.WriteFile(filepath.Join(c.Config.Devices, h), nil, 0o600))
		if err != nil {
			return c.fail(1, "cfgmgr: %v", err)
		}
		if !kept {
			c.ODM.Disks[h], c.Shared.Disks["none"] = "none", d
		}
	}
	return 0
}

// hasPVID creates the disk if it is new, and reports whether its first block holds the PVID.
func hasPVID(file, pvid string, size int64) (bool, error) {
	id, err := hex.DecodeString(pvid)
	if err != nil {
		return false, err
	}
	record := append(append([]byte("\xc9\xc2\xd4\xc1"), make([]byte, 0x80-4)...), id...)
	if _, err := os.Stat(file); err != nil {
		return true, errors.Join(os.WriteFile(file, record, 0o600), os.Truncate(file, size))
	}
	f, err := os.Open(file)
	if err != nil {
		return false, err
	}
	defer f.Close()
	found := make([]byte, len(record))
	_, err = f.ReadAt(found, 0)
	return string(found) == string(record), err
}

// Halted is the last line of a completed shutdown. The test then stops the node, with everything that still runs on it.
const Halted = "....Halt completed...."

func shutdown(c *call) int {
	c.after = append(c.after, func() { // the script calls commands that need the state
		script := os.Getenv("HOLDFAST_ROOT") + "/etc/rc.shutdown"
		if info, err := os.Stat(script); err == nil && info.Mode()&0o100 != 0 {
			cmd := exec.Command("sh", "-c", script)
			cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
			if cmd.Run() != nil {
				fmt.Println("/etc/rc.shutdown failed. Shutdown aborting.")
				os.Exit(1)
			}
		}
		fmt.Println(Halted)
	})
	return 0
}
