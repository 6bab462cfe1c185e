package executor

import "testing"

func TestLastLineSkipsPointersToOtherLogs(t *testing.T) {
	for output, want := range map[string]string{
		"mount: /web: wrong fs type, bad option.\n       dmesg(1) may have more information after failed mount system call.\n": "mount: /web: wrong fs type, bad option.",
		"Job for a.service failed.\nSee \"systemctl status a.service\" and \"journalctl -xeu a.service\" for details.\n":       "Job for a.service failed.",
		"rm: missing operand\nTry 'rm --help' for more information.\n":                                                         "rm: missing operand",
		"Try 'rm --help' for more information.":                                                                                "Try 'rm --help' for more information.",
		"starting\nno space left\n":                                                                                            "no space left",
	} {
		if got := (Outcome{Output: output}).LastLine(); got != want {
			t.Errorf("%q: got %q, want %q", output, got, want)
		}
	}
}
