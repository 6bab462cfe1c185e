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

func TestWhichCopiesOutlastAnUnmount(t *testing.T) {
	const disk = " - xfs /dev/sdb rw\n"
	ours, err := Parse("21 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw\n23 21 8:16 / /data rw shared:5" + disk)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		table             string
		stays, incidental bool
	}{
		"a unit with PrivateTmp":    {"31 1 8:1 / / rw shared:9 master:1 - ext4 /dev/sda1 rw\n33 31 8:16 / /data rw shared:10 master:5" + disk, false, true},
		"the host with rslave":      {"31 30 8:1 / /host ro master:1 - ext4 /dev/sda1 rw\n33 31 8:16 / /host/data rw master:5" + disk, false, true},
		"the host with rprivate":    {"31 30 8:1 / /host ro - ext4 /dev/sda1 rw\n33 31 8:16 / /host/data rw" + disk, true, true},
		"a volume, even as a slave": {"31 30 0:50 / / rw master:7 - overlay overlay rw\n33 31 8:16 / /data rw master:5" + disk, true, false},
	} {
		theirs, err := Parse(c.table)
		if err != nil {
			t.Fatal(err)
		}
		if stays, incidental := Outlasts(theirs[1], theirs, ours[1], ours); stays != c.stays || incidental != c.incidental {
			t.Errorf("%s: stays %v, incidental %v", name, stays, incidental)
		}
	}
}
