package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// A node that holds groups is reset if its daemon does not come back within seconds. So each daemon keeps a copy of the
// node file with which it has started, and its successor runs with that copy if the file has become unusable.

// lastGoodPath returns the place of the copy. It cannot depend on what the file says.
func lastGoodPath(file string) string {
	if defaults, err := config.DecodeNode(file, nil); err == nil && file == config.NodeFile {
		return filepath.Join(defaults.RunDir, "node.yaml.running")
	}
	return file + ".running"
}

func saveLastGood(file string, text []byte) error {
	path := lastGoodPath(file)
	if err := os.MkdirAll(filepath.Dir(path), 0o711); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".node.yaml")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = f.Write(text)
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

// loadLastGood returns the settings of the previous daemon, or nil.
func loadLastGood(file string) *config.Node {
	path := lastGoodPath(file)
	node, err := config.LoadNode(path)
	if err != nil || config.CheckNodeFile(path) != nil {
		return nil
	}
	return node
}

// holdsGroups reports whether no daemon runs with these settings, and their deadman is armed.
func holdsGroups(node *config.Node) bool {
	release, err := daemon.HoldMachine(node) // the question would displace a running daemon at its deadman
	if err != nil {
		return false
	}
	defer release()
	return isArmed(node)
}

// isArmed asks the node's deadman. The caller holds the machine's lock.
func isArmed(node *config.Node) bool {
	if node.Witness {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	info, err := deadman.Look(ctx, node.Deadman.Socket)
	return err == nil && info.Armed
}

// checkSameMember returns an error if a daemon with the new settings could not renew the lease of one with the old.
func checkSameMember(old, next *config.Node) error {
	for _, k := range []struct {
		key  string
		same bool
	}{
		{"state_dir", old.StateDir == next.StateDir}, {"run_dir", old.RunDir == next.RunDir},
		{"port", old.Port == next.Port}, {"gossip_port", old.GossipPort == next.GossipPort}, {"voter_port", old.VoterPort == next.VoterPort},
		{"boot_id_file", old.BootIDFile == next.BootIDFile}, {"system", old.System == next.System}, {"witness", old.Witness == next.Witness},
		{"deadman", old.Deadman.Socket == next.Deadman.Socket && old.Deadman.Backend == next.Deadman.Backend},
	} {
		if !k.same {
			return fmt.Errorf("%s cannot change while this node holds groups", k.key)
		}
	}
	return nil
}
