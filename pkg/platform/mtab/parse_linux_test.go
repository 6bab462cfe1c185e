package mtab

import (
	"strings"
	"testing"
)

func TestParseOverlayWithHundredsOfLayers(t *testing.T) {
	options := "rw,lowerdir=" + strings.Repeat("/var/lib/containers/"+strings.Repeat("a", 200)+":", 499) + "/data/layer"
	got, err := Parse("21 1 8:1 / / rw - ext4 /dev/sda1 rw\n22 21 0:50 / /merged rw - overlay overlay " + options +
		"\n23 21 8:16 / /data rw - xfs /dev/sdb rw,noquota\n")
	if err != nil || len(got) != 3 {
		t.Fatalf("%d mounts, error %v", len(got), err)
	}
	if got[1].SuperOptions != options || !got[1].HasLayerIn("/data") || got[2].SuperOptions != "rw,noquota" {
		t.Errorf("the overlay has %d of %d bytes of options, and the next mount is %+v", len(got[1].SuperOptions), len(options), got[2])
	}
}
