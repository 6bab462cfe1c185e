package rebuild

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
)

const gib = 1 << 30

// record describes a node with its system on sda, plus a shared disk of exactly the same size and the repository.
func record() *Record {
	return &Record{Version: 1, Node: "n3", Groups: []string{"datavg"}, Left: []string{"/var/lib/holdfast", "/backup"},
		System: []Disk{{Name: "/dev/sda", Size: 40 * gib, Serial: "SYS", Marks: []Mark{{What: "a partition table", UUID: "pt", Table: true}, {What: "ext4", UUID: "root"}}}},
		Others: []Disk{{Name: "/dev/sdb", Size: 40 * gib, Serial: "SHARED", WWN: "naa.1", Marks: []Mark{{What: "LVM", UUID: "pv", Group: "datavg"}}},
			{Name: "/dev/sdc", Size: gib, Serial: "REPO", Marks: []Mark{{What: "the repository volume", Repository: true}}}}}
}

func TestChoose(t *testing.T) {
	r := record()
	if err := r.Check(); err != nil {
		t.Fatal(err)
	}
	system := func(change func(*Disk)) []Disk { // the shared disk now has the system disk's old name
		d := r.System[0]
		d.Name = "/dev/sdb"
		d.Marks = nil // somebody has overwritten it
		change(&d)
		shared := r.Others[0]
		shared.Name = "/dev/sda"
		return []Disk{shared, d, r.Others[1]}
	}
	fresh := func(change func(*Disk)) []Disk {
		return system(func(d *Disk) { d.Serial = "NEW"; change(d) })
	}
	same := func(*Disk) {}
	sda := []string{"/dev/sda"}
	for name, tc := range map[string]struct {
		layout []string
		now    []Disk
		named  string
		want   string // part of the error; if empty, sdb is expected
	}{
		"the same disk under another name":            {sda, system(same), "", ""},
		"with what was on it":                         {sda, system(func(d *Disk) { d.Marks = r.System[0].Marks }), "", ""},
		"a disk in the layout that is not the system": {[]string{"/dev/sda", "/dev/sdb"}, system(same), "", "also has the disk /dev/sdb"},
		"a layout without disks":                      {nil, system(same), "", "no disk"},
		"it now has the cluster's volume group":       {sda, system(func(d *Disk) { d.Marks = []Mark{{What: "LVM", Group: "datavg"}} }), "", "LVM volume group datavg"},
		"it now has a file system of another disk":    {sda, system(func(d *Disk) { d.Marks = []Mark{{What: "ext4", UUID: "pv"}} }), "", "not overwritten"},
		"it now is a repository volume":               {sda, system(func(d *Disk) { d.Marks = []Mark{{What: "the repository volume", Repository: true}} }), "", "repository volume"},
		"it cannot be read":                           {sda, system(func(d *Disk) { d.Fault = "input/output error" }), "", "cannot be read"},
		"it is smaller":                               {sda, system(func(d *Disk) { d.Size-- }), "", "at least as large"},
		"two with this serial number":                 {sda, append(system(same), Disk{Name: "/dev/sdz", Serial: "SYS", Size: 40 * gib}), "", "both have"},
		"the same serial number, but another WWN":     {sda, append(system(func(d *Disk) { d.Serial = "x" }), Disk{Name: "/dev/sdz", Size: 40 * gib}), "", "no disk with the serial number SYS"},
		"it is gone, and a new one is there":          {sda, fresh(same), "", "NEW"},
		"a new disk by its serial number":             {sda, fresh(same), "NEW", ""},
		"a new disk that an earlier try has begun":    {sda, fresh(func(d *Disk) { d.Marks = r.System[0].Marks }), "NEW", ""},
		"a new disk with something on it":             {sda, fresh(func(d *Disk) { d.Marks = []Mark{{What: "xfs", UUID: "z"}} }), "NEW", "wipefs -a /dev/sdb"},
		"a new disk with an unknown partition table":  {sda, fresh(func(d *Disk) { d.Marks = []Mark{{What: "a partition table", Table: true}} }), "NEW", "not empty"},
		"the shared disk named as the new one":        {sda, fresh(same), "SHARED", "is not new"},
		"the shared disk named by its WWN":            {sda, fresh(same), "naa.1", "is not new"},
		"a serial number that nothing has":            {sda, fresh(same), "OTHER", "no disk with the serial number or WWN OTHER"},
	} {
		got, err := r.Choose(tc.layout, tc.now, tc.named)
		switch {
		case tc.want == "" && (err != nil || len(got) != 1 || got[0] != Target{"/dev/sda", "/dev/sdb"}):
			t.Errorf("%s: %v, %v", name, got, err)
		case tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want) || got != nil):
			t.Errorf("%s: %v, error %v, want %q", name, got, err, tc.want)
		}
		if gone := strings.HasPrefix(name, "it is gone"); errors.Is(err, ErrGone) != gone && !strings.Contains(name, "another WWN") {
			t.Errorf("%s: gone is %v", name, !gone)
		}
	}
}

func TestCheck(t *testing.T) {
	for want, change := range map[string]func(*Record){
		"neither a serial number":  func(r *Record) { r.System[0].Serial = "" },
		"both have":                func(r *Record) { r.Others[0].Serial, r.Others[0].WWN = "SYS", "" },
		"names no disk":            func(r *Record) { r.System = nil },
		"carries LVM volume group": func(r *Record) { r.System[0].Marks = []Mark{{Group: "datavg"}} },
	} {
		r := record()
		change(r)
		if err := r.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// The settings are valid shell, and the administrator's come before those that protect disks.
func TestSettings(t *testing.T) {
	r := record()
	r.Node = "it's"
	text := r.Settings("/usr/sbin/clworker", "/var/tmp/iso", "MIGRATION_MODE=false EXCLUDE_VG=( own )")
	script := "set -eu; COPY_AS_IS=() COPY_AS_IS_EXCLUDE=() REQUIRED_PROGS=() PROGS=() EXCLUDE_COMPONENTS=()\n" + text +
		`printf '%s|' "$MIGRATION_MODE" "$ISO_PREFIX" "${EXCLUDE_VG[@]}" "${EXCLUDE_COMPONENTS[@]}" "${#EXTERNAL_IGNORE_ERRORS[@]}" "${USER_INPUT_LAYOUT_CODE_RUN-}" "${PRE_RECOVERY_SCRIPT[@]}"`
	out, err := exec.Command("bash", "-c", script).CombinedOutput()
	want := "TRUE|it's|own|datavg|/dev/sdb|/dev/sdc|0||/usr/sbin/clworker rescue disk 1>&7 2>&8 || Error "
	if err != nil || !strings.HasPrefix(string(out), want) {
		t.Errorf("%v\n%s\nwant %s", err, out, want)
	}
	if strings.Count(text, "/var/lib/holdfast") == 0 || strings.Count(text, "/etc/holdfast") == 0 {
		t.Error("the keys of the node are not excluded")
	}
}

func TestLayout(t *testing.T) {
	text, err := os.ReadFile("testdata/disklayout.conf")
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(Layout(string(text)), " "); got != "/dev/vda" {
		t.Errorf("%q", got)
	}
	if got := Mappings([]Target{{"/dev/vda", "/dev/vdb"}}); got != "/dev/vda /dev/vdb\n" {
		t.Errorf("%q", got)
	}
}
