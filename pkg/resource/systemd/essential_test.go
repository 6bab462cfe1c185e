package systemd

import "testing"

func TestEssentialUnitsAreRefused(t *testing.T) {
	for name, want := range map[string]bool{"holdfast.service": true, "holdfast-deadman.service": true, "systemd-journald.socket": true,
		"dbus.service": true, "networking.service": true, "ifup@eth0.service": true, "-.mount": true, "var.mount": true,
		"nginx.service": false, "holdfast-console.service": false, "systemd-nspawn@db.service": false, "srv-data.mount": false} {
		if why := essential(unit{name: name}); (why != "") != want {
			t.Errorf("%s: got %q", name, why)
		}
	}
	if essential(unit{name: "alias.service", names: []string{"alias.service", "holdfast.service"}}) == "" {
		t.Error("an alias of holdfast.service is accepted")
	}
}
