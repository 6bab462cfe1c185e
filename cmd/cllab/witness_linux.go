package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// nobody is the ID of the user and the group without any rights.
const nobody = 65534

// chooseWitnesses notes which nodes are witnesses: the one that --witness adds, and those of the cluster file.
func chooseWitnesses(o *upOptions) error {
	if o.witness {
		o.cfg.Nodes++
		o.cfg.Witnesses = []string{lab.NodeName(o.cfg.Nodes)}
	}
	if d := o.definition(); d != nil {
		if o.witness && !d.IsWitness(o.cfg.Witnesses[0]) {
			return fmt.Errorf("--witness adds %s, but %s has no such node with \"witness: true\"", o.cfg.Witnesses[0], o.clusterFile)
		}
		o.cfg.Witnesses = slices.DeleteFunc(o.cfg.NodeNames(), func(name string) bool { return !d.IsWitness(name) })
	}
	if len(o.cfg.Witnesses) > 0 && onAIX(&o.cfg) {
		return errors.New("a lab with --system aix cannot have a witness")
	}
	return o.cfg.Validate()
}

// witnessUser returns the user of a witness's daemon: nobody, or 0 if the lab has no other user or nobody may not run
// the daemon.
func witnessUser(cfg *lab.Config) int {
	if cfg.Rootless {
		return 0
	}
	for _, path := range []string{cfg.BinDir, filepath.Join(cfg.BinDir, "clstrmgrd")} {
		if info, err := os.Stat(path); err != nil || info.Mode()&0o001 == 0 {
			return 0
		}
	}
	return nobody
}

// giveToWitness makes the witness's user the owner of the directories that it writes, as its systemd unit does.
func giveToWitness(cfg *lab.Config, nodeDir string) error {
	user := witnessUser(cfg)
	for _, d := range []string{"lib", "log", "run"} {
		if err := os.Chown(filepath.Join(nodeDir, d), user, user); err != nil {
			return err
		}
	}
	return nil
}
