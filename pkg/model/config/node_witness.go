package config

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// witnessDir is the directory, below those for state, sockets and logs, that has one directory for each witness.
const witnessDir = "holdfast-witness"

// WitnessFile returns the path of the node file of a witness instance.
func WitnessFile(instance string) string {
	return filepath.Join(filepath.Dir(NodeFile), "witness", instance+".yaml")
}

// Instance returns the name of the witness instance whose run directory the node has, or "" if it has another.
func (n *Node) Instance() string {
	if filepath.Base(filepath.Dir(n.RunDir)) != witnessDir {
		return ""
	}
	return filepath.Base(n.RunDir)
}

// LoadWitness returns the settings of one of this machine's witnesses. Its directories are named after the instance,
// unless its node file says otherwise. If path is empty, WitnessFile is read, which need not exist.
func LoadWitness(instance, path string) (*Node, error) {
	if err := cluster.CheckName(instance); err != nil {
		return nil, fmt.Errorf("%q is not allowed as the name of a witness instance: %w. Use the cluster's name", instance, err)
	}
	path = cmp.Or(path, WitnessFile(instance))
	data, err := readNode(path, path == WitnessFile(instance))
	if err != nil {
		return nil, err
	}
	return decodeNode(path, data, instance)
}
