package deploy

import (
	"strings"
	"testing"
)

func TestSharedConsoleIsDisabledAndUnprivileged(t *testing.T) {
	u := unit(t, "systemd/holdfast-console.service")
	for key, want := range map[string]string{"User": "holdfast-console", "NoNewPrivileges": "yes",
		"CapabilityBoundingSet": "", "ProtectSystem": "strict", "RestrictAddressFamilies": "AF_INET AF_INET6"} {
		if got := strings.Join(u["Service."+key], " "); u["Service."+key] == nil || got != want {
			t.Errorf("%s is %q, want %q", key, got, want)
		}
	}
	for line := range strings.Lines(read(t, "package/client-postinstall")) {
		if strings.Contains(line, "holdfast-console") && !strings.Contains(line, "try-restart") {
			t.Errorf("the package may start the console: %s", line)
		}
	}
}
