package collect

import (
	"testing"
	"testing/fstest"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
)

func TestHypervisorOfPowerIsFoundInDeviceTree(t *testing.T) {
	for want, tree := range map[string]fstest.MapFS{
		verify.PowerVM: {"compatible": {Data: []byte("IBM,9009-42A\x00")}, "ibm,partition-name": {Data: []byte("db1\x00")}},
		"QEMU":         {"compatible": {Data: []byte("qemu,pseries\x00")}, "ibm,partition-name": {Data: []byte("n1\x00")}},
		"":             {"compatible": {Data: []byte("ibm,powernv\x00ibm,p9-openbmc\x00")}},
	} {
		if got := powerHypervisor(tree); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
