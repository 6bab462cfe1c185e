package join

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// A member is either a witness or a node that can run groups, from the moment it joins. The daemon and the definition must
// agree on that: a witness would never start what it is given, nor stop what an earlier daemon left running.

// witnessFile exists in the state directory of a member that joined as a witness.
const witnessFile = "witness"

// ErrOtherKind means that a witness was started as a node that runs groups, or the reverse.
var ErrOtherKind = errors.New("a member cannot change its kind")

// sameKind refuses a newcomer whose daemon is not of the kind that the definition expects.
func sameKind(d *cluster.Definition, req *identity.JoinRequest) error {
	switch {
	case d.IsWitness(req.Node) == req.Witness:
		return nil
	case req.Witness:
		return fmt.Errorf("node %s is to run groups, but this daemon runs as a witness. The token was not used. Join with the ordinary daemon "+
			"(systemctl enable --now holdfast), or use the token of a witness", req.Node)
	}
	return fmt.Errorf("node %s is a witness, but this daemon does not run as one. The token was not used. Stop this one "+
		"(systemctl disable --now holdfast holdfast-deadman), start a witness (systemctl enable --now holdfast-witness@%s, or "+
		"clstrmgrd --witness %[2]s), and join again", req.Node, api.WitnessInstance(d.Name))
}

// storeKind records the kind under which this daemon becomes a member.
func (m *Membership) storeKind() error {
	path := filepath.Join(m.needs.Node.StateDir, witnessFile)
	if m.needs.Node.Witness {
		return durable.Write(path, nil, 0o600)
	}
	return os.RemoveAll(path)
}

// checkKind refuses to continue a membership of the other kind.
func (m *Membership) checkKind(id *identity.Identity) error {
	dir := m.needs.Node.StateDir
	_, err := os.Stat(filepath.Join(dir, witnessFile))
	switch joined := err == nil; {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("find out whether this node is a witness: %w", err)
	case joined == m.needs.Node.Witness:
		return nil
	case joined:
		return fmt.Errorf("%w: %s belongs to %s, a witness of cluster %s, but the daemon was not started as one. Use --witness, or witness: true "+
			"in the node file", ErrOtherKind, dir, id.Node, id.ClusterName)
	}
	return fmt.Errorf("%w: %s belongs to %s, which runs groups in cluster %s, but the daemon was started as a witness. Remove witness: true "+
		"from the node file, or give the witness another state_dir", ErrOtherKind, dir, id.Node, id.ClusterName)
}

// AdviseWitness adds the commands that replace the store of a witness to an error that refuses it. systemd cleans no
// unit that runs or has failed.
func AdviseWitness(n *config.Node, err error) error {
	if !n.Witness || n.Instance() == "" || !errors.Is(err, consensus.ErrUntrusted) {
		return err
	}
	return fmt.Errorf("%w. For this witness, run here: systemctl stop %[2]s; systemctl reset-failed %[2]s; systemctl clean --what=state %[2]s. "+
		"Then run on a node: clmgr add token %[3]s, and here the two commands that it prints", err, "holdfast-witness@"+n.Instance(), cmp.Or(n.Name, "NAME"))
}
