package host

import (
	"testing"
	"time"
)

func TestTimeZoneInPOSIXForm(t *testing.T) {
	winter, summer := time.Date(2026, 1, 15, 6, 3, 0, 0, time.UTC), time.Date(2026, 7, 15, 6, 3, 0, 0, time.UTC)
	for tz, want := range map[string]string{
		"NFT-1DFT,M3.5.0,M10.5.0":                 "07:03 NFT 08:03 DFT",
		"CST6CDT,M3.2.0/2:00:00,M11.1.0/2:00:00":  "00:03 CST 01:03 CDT",
		"IST-5:30":                                "11:33 IST 11:33 IST",
		"<+03>-3":                                 "09:03 +03 09:03 +03",
		"AEST-10AEDT,M10.1.0/2:00,M4.1.0/3:00:00": "17:03 AEDT 16:03 AEST",
	} {
		zone := zoneOfRule(tz)
		if zone == nil {
			t.Errorf("%s is not taken for a rule", tz)
			continue
		}
		if got := winter.In(zone).Format("15:04 MST ") + summer.In(zone).Format("15:04 MST"); got != want {
			t.Errorf("%s: %s, want %s", tz, got, want)
		}
	}
	for _, name := range []string{"", "UTC", "Europe/Berlin", ":/etc/localtime", "Etc/GMT+3"} {
		if zoneOfRule(name) != nil {
			t.Errorf("%q is taken for a rule", name)
		}
	}
}
