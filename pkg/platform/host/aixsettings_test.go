package host

import (
	"slices"
	"testing"
)

func TestUnpolledAdaptersAreFoundBelowTheClustersInterfaces(t *testing.T) {
	outputs := map[string]string{
		"-a":   "en9: flags=1<UP>\n\tinet 10.1.1.1 netmask 0xffffff00\nen5: flags=1<UP>\n\tinet 10.2.2.1 netmask 0xffffff00\n",
		"ent9": "base_adapter ent8 VLAN Base Adapter True\n",
		"ent8": "adapter_names ent0,ent1,ent2,ent8 Adapters True\nbackup_adapter ent3 Backup True\n",
		"ent0": "poll_uplink yes Polling True\n",
		"ent1": "poll_uplink perhaps Polling True\n",
		"ent3": "poll_uplink no Polling True\npoll_uplink_int 1000 Interval True\n",
		"ent5": "poll_uplink no Polling True\n",
	}
	got := unpolledAdapters([]string{"10.1.1.1"}, func(_ string, args ...string) string { return outputs[args[len(args)-1]] })
	if !slices.Equal(got, []string{"ent3"}) {
		t.Errorf("got %v", got)
	}
}

func TestOnlyAPlainNoMeansNotCritical(t *testing.T) {
	for text, want := range map[string]bool{"512   CRITICAL VG:    no\n": true, "CRITICAL VG: yes\nCRITICAL PVs: no\n": false, "": false} {
		if notCritical.MatchString(text) != want {
			t.Errorf("%q: want %v", text, want)
		}
	}
}
