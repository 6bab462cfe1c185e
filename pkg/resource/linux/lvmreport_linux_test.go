package linux

import (
	"os"
	"strings"
	"testing"
)

// The files hold the combined stdout and stderr of LVM 2.03.16 on a machine without device-mapper.
func TestReport(t *testing.T) {
	read := func(name string) string {
		t.Helper()
		b, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	v, err := parseReport(read("fullreport"), "lvmtry")
	if err != nil || v == nil {
		t.Fatal(v, err)
	}
	if v.SystemID != "n1" || v.UUID != "5dXFmX-ZXpX-QgTi-ZS0A-myib-dwbF-FJEdDC" || v.AutoOn == "" || len(v.disks) != 2 || len(v.volumes) != 2 ||
		len(v.lost()) != 0 || !v.quorum() || len(v.incomplete()) != 0 || len(v.wanted()) != 2 || len(v.open()) != 0 {
		t.Errorf("%+v", v)
	}
	v, err = parseReport(read("fullreport-missing"), "lvmtry")
	if err != nil || v == nil {
		t.Fatal(v, err)
	}
	if got := v.lost(); len(got) != 1 || got[0] != "me4QQa-5XRR-0sLF-4IAj-2zZY-WWNs-J0IOYg" || v.quorum() || strings.Join(v.incomplete(), " ") != "lv2" {
		t.Errorf("%+v", v)
	}
	if v, err = parseReport(read("fullreport-none"), "nosuch"); v != nil || err != nil {
		t.Errorf("a volume group that is not there: %+v, %v", v, err)
	}
	// Invalid output is never accepted as an answer, least of all as "not found".
	for _, text := range []string{"", "  {", "{}", read("fullreport-none"), strings.ReplaceAll(read("fullreport"), "lvmtry", "other"),
		strings.ReplaceAll(read("fullreport"), `"pv_missing":""`, `"pv_missing":"0"`), strings.ReplaceAll(read("fullreport"), `"pv": [`, `"disk": [`),
		read("fullreport")[:700], "  Volume group \"lvmtry2\" not found\n"} {
		if v, err := parseReport(text, "lvmtry"); err == nil {
			t.Errorf("%q gives %+v", text, v)
		}
	}
	twice := strings.Replace(read("fullreport"), `{"vg_name"`, `{"vg_name":"lvmtry","vg_uuid":"x"},{"vg_name"`, 1)
	if _, err := parseReport(twice, "lvmtry"); err == nil || !strings.Contains(err.Error(), "two volume groups") {
		t.Error("two volume groups of one name: ", err)
	}
}

// The files hold the answers of other versions to reportArgs with our settings, for the same disk.
func TestReportsOfOtherVersions(t *testing.T) {
	for _, version := range []string{"2.03.11", "2.03.31"} {
		v, err := parseReport(string(must(os.ReadFile("testdata/lvm-"+version+"-lvmtry"))), "lvmtry")
		if err != nil || v == nil || v.SystemID != "n1" || !v.quorum() || len(v.wanted()) != 1 {
			t.Errorf("%s: %+v, %v", version, v, err)
		}
		if v, err := parseReport(string(must(os.ReadFile("testdata/lvm-"+version+"-nosuch"))), "nosuch"); v != nil || err != nil {
			t.Errorf("%s: an absent volume group gives %+v, %v", version, v, err)
		}
	}
}

func FuzzReport(f *testing.F) {
	for _, name := range []string{"fullreport", "fullreport-missing", "fullreport-none"} {
		b, err := os.ReadFile("testdata/" + name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(b))
	}
	f.Fuzz(func(t *testing.T, text string) {
		v, err := parseReport(text, "lvmtry")
		if v != nil && (err != nil || v.Name != "lvmtry") {
			t.Errorf("%+v, %v", v, err)
		}
		if v == nil && err == nil && !strings.Contains(text, "not found") {
			t.Error("it is said not to be there, and nothing says so")
		}
	})
}

func TestMapperNames(t *testing.T) {
	for _, c := range []struct {
		name, group string
		is          bool
	}{{"vg1-lv1", "vg1", true}, {"vg1-lv--1", "vg1", true}, {"vg1-lv_tmeta", "vg1", true}, {"vg1--a-lv", "vg1", false}, {"vg1--a-lv", "vg1-a", true},
		{"vg1", "vg1", false}, {"vg1-", "vg1", false}, {"vg10-lv", "vg1", false}, {mapperName("a-b", "c-d"), "a-b", true}, {mapperName("a-b", "c-d"), "a", false}} {
		if got := ofGroup(c.name, c.group); got != c.is {
			t.Errorf("%s of %s: %v", c.name, c.group, got)
		}
	}
	if safeID(`n1"] devices/x=["`) || safeID("") || !safeID("host-1.example_com") {
		t.Error("system ids that could be more than an id are taken")
	}
}
