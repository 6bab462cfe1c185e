package nim

import (
	"errors"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The samples are output of real masters, taken from public pages.
func TestParseRealOutput(t *testing.T) {
	const text = `7100-03-05-1524-lpp_source:
   class       = resources
   type        = lpp_source
   arch        = power
   Rstate      = ready for use
   prev_state  = unavailable for use
   location    = /export/nim/lpp_source/7100-03-05-1524
   simages     = yes
   alloc_count = 1
   server      = master
nimclient01:
   class          = machines
   type           = standalone
   connect        = nimsh
   if1            = master_net nimclient01.aus.stglabs.ibm.com AED8E7E90202 ent0
   Cstate         = ready for a NIM operation
   info           = Creating logical volume alt_hd2.
and a second line: 50 %
   cpuid          = 00F600004C00
aix13_220720_img:
   class         = resources
   type          = mksysb
   oslevel_r     = 7200-05
   oslevel_s     = 7200-05-04-2220
`
	got, err := Parse(text)
	if err != nil || len(got) != 3 {
		t.Fatal(got, err)
	}
	if got[0].Name != "7100-03-05-1524-lpp_source" || !got[0].Ready() || got[0].Get("simages") != "yes" {
		t.Errorf("%+v", got[0])
	}
	if got[1].Host() != "nimclient01.aus.stglabs.ibm.com" || !got[1].Ready() || got[1].Get("info") != "Creating logical volume alt_hd2. and a second line: 50 %" || got[1].Get("cpuid") == "" {
		t.Errorf("%+v", got[1])
	}
	if got[2].Level().String() != "7200-05-04" || got[2].Ready() {
		t.Errorf("%+v", got[2])
	}
	for _, bad := range []string{"   class = machines\n", "x:\nrubbish\n"} {
		if o, err := Parse(bad); err == nil {
			t.Errorf("%q: %+v", bad, o)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("a:\n   class = x\n")
	f.Fuzz(func(t *testing.T, text string) {
		list, _ := Parse(text)
		for i := range list {
			if list[i].Name == "" {
				t.Error("an object without a name")
			}
			_, _ = list[i].Level(), list[i].Host()
		}
	})
}

func TestLevels(t *testing.T) {
	for _, c := range []struct {
		a, b  string
		newer bool
	}{
		{"7300-02-02-2420", "7300-02-01-2346", true}, {"7300-02-01-2346", "7300-02-02-2420", false}, {"7300-02", "7300-02-01-2346", false},
		{"7300-03", "7300-02-01-2346", true}, {"7.3.3.0", "7300-02-02-2420", true}, {"7.2.5.203", "7300-00-00-0000", false}, {"7300-00", "7200-05-10-2520", true},
	} {
		a, err := ParseLevel(c.a)
		b, berr := ParseLevel(c.b)
		if err != nil || berr != nil || a.Newer(b) != c.newer {
			t.Errorf("%s newer than %s: %v, %v, %v", c.a, c.b, a.Newer(b), err, berr)
		}
	}
	for _, bad := range []string{"", "7300-x", "73", "unknown", "-1"} {
		if l, err := ParseLevel(bad); err == nil || l.Known() || l.Newer(Level{}) {
			t.Errorf("%q: %v", bad, l)
		}
	}
}

func TestTroubles(t *testing.T) {
	failed := func(exit int, text string) executor.Outcome {
		return executor.Outcome{Executed: true, Exit: exit, Output: text, Err: errors.New("exit status")}
	}
	for _, c := range []struct {
		o        executor.Outcome
		id, text string
	}{
		{failed(52, "0042-001 nim: processing error encountered on \"master\":\n   0042-052 m_rmmac: unable to remove \"aix05\" because resources\n        have been allocated to it\n"),
			"0042-052", `unable to remove "aix05" because resources have been allocated to it`},
		{failed(53, "nothing with a number"), "0042-053", "nothing with a number"}, // the exit status gives the message number
		{failed(1, ""), "", "exit status"},
		{failed(175, "EFIX MANAGER LOCKS\n* * * ATTENTION * * *\nThe following selected filesets are locked by EFIX manager:\nopenssh.base.server\nbos.net\n\ninstallp has halted this operation\n"), "",
			"interim fixes lock filesets: openssh.base.server, bos.net"},
		{executor.Outcome{Exit: -1, Err: errors.New("it did not end")}, "", "it did not end"},
	} {
		got := troubleOf("nim", c.o)
		if got == nil || got.ID != c.id || got.Text != c.text || got.Advice == "" || !strings.HasSuffix(got.Error(), "The command was: nim") {
			t.Errorf("%+v, want %s %s", got, c.id, c.text)
		}
	}
	// A warning, including its nested messages, is not an error (powercampus: fix_query).
	warning := "Interim fix 'IJ54779m3a' is installed.\nwarning: warning: 0042-001 m_fixquery: processing error encountered on \"aix01\":\n0042-175 c_ckspot: An unexpected result was returned by the\n\"/usr/sbin/instfix\" command:\n"
	if got := troubleOf("nim", executor.Outcome{Executed: true, Output: warning}); got != nil {
		t.Errorf("%+v", got)
	}
}

// With PROMPT=no the installer must not be able to choose a disk.
func TestInstallerAnswersMustNameDisk(t *testing.T) {
	for text, safe := range map[string]bool{
		"": true, "control_flow:\n    PROMPT = yes\n": true,
		"control_flow:\n    PROMPT = no\n":                                                                                                                                          false,
		"control_flow:\n    PROMPT = no\ntarget_disk_data:\n    PVID =\n    HDISKNAME =\n":                                                                                          false,
		"control_flow:\n    PROMPT = no\ntarget_disk_data:\n    HDISKNAME = hdisk0\n":                                                                                               false,
		"control_flow:\n    PROMPT = no\ntarget_disk_data:\n    PVID = 00f6\n    SIZE_MB = 10240\n":                                                                                 false,
		"control_flow:\n    PROMPT = no\ntarget_disk_data:\n    PVID = 00f6\n    SAN_DISKID = 6005//0\n":                                                                            false,
		"control_flow:\n    PROMPT = no\ntarget_disk_data:\n    PVID = 00f6\ntarget_disk_data:\n    PVID =\n":                                                                       false,
		"control_flow:\n    CONSOLE = Default\n    PROMPT = no\n\ntarget_disk_data:\n    PVID = 00f6\n    SIZE_MB =\n#   HDISKNAME = hdisk1\n\nlocale:\n    BOSINST_LANG = en_US\n": true,
	} {
		if err := namesItsDisk(text); (err == nil) != safe {
			t.Errorf("%q: %v", text, err)
		}
	}
}
