package drbd

import "testing"

func TestUnknownEventsAreAnError(t *testing.T) {
	for _, line := range []string{"resource name:r role:Promoted", "resource name:r", "resource res:r role:Primary", "connection name:r state:Connected",
		"device name:r minor:1", "resource name:r role:\x1b[1;36mPrimary\x1b[0m"} {
		if all, _, err := parseEvents("exists " + line + "\nexists -\n"); err == nil {
			t.Errorf("%q gives %+v", line, all)
		}
	}
	all, _, err := parseEvents("exists resource name:r role:Primary later:field\nexists path name:r established:yes\nexists -\n")
	if err != nil || !all["r"].primary {
		t.Errorf("more fields and objects give %+v, %v", all, err)
	}
}
