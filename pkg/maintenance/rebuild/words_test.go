package rebuild

import "testing"

// The lines have the form that ReaR 2.7 writes.
func TestKernelWords(t *testing.T) {
	const manual = "label rear\n\nappend initrd=initrd.cgz root=/dev/ram0 rw net.ifnames=0\n"
	const automatic = "label rear-automatic\nappend initrd=initrd.cgz root=/dev/ram0 rw  net.ifnames=0 auto_recover unattended\n"
	for menu, want := range map[string]string{manual: "", manual + automatic: "root=/dev/ram0 rw net.ifnames=0 auto_recover unattended"} {
		if got := KernelWords(menu); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
