package ocf

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

func TestShippedTypeNeedsNoCopy(t *testing.T) {
	root := executortest.ScriptDir(t)
	defer func(dir string) { shippedTypes = dir }(shippedTypes)
	shippedTypes = filepath.Join(root, "shipped")
	o := TypeOptions{Dir: filepath.Join(root, "own"), Decode: func(path string, _ []byte) (*cluster.ResourceType, error) {
		return &cluster.ResourceType{Name: "nfs_state", Description: filepath.Dir(filepath.Dir(path))}, nil
	}}
	for _, dir := range []string{shippedTypes, o.Dir} { // the administrator's own copy comes first
		if err := os.CopyFS(dir, os.DirFS("../../../deploy/examples/types")); err != nil {
			t.Fatal(err)
		}
		if err := filepath.WalkDir(dir, func(path string, _ os.DirEntry, _ error) error { return os.Chmod(path, 0o755) }); err != nil {
			t.Fatal(err)
		}
		if m, err := DescribeType(t.Context(), o, cluster.AgentNFSState); err != nil || m.Short != dir {
			t.Errorf("it is not found in %s: %+v, %v", dir, m, err)
		}
	}
}
