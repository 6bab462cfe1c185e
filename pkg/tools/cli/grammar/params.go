package grammar

import (
	"regexp"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// joinedParams matches name:value,name:value, but not a list of URLs or of host:port.
var joinedParams = regexp.MustCompile(`^([\w-]+):[^:]*,([A-Za-z_][\w-]*):/?(?:[^/]|$)`)

// warnOfJoinedParams points out that a comma separates the parameters of a fence device, but not those of an
// application, whose values often contain commas.
func warnOfJoinedParams(s *session.Session, t *Target) {
	if t.Class == nil || t.Class.Name != "application_controller" && t.Class.Name != "resource_group" || s.Form == session.FormJSON {
		return
	}
	for _, a := range s.Set {
		if !strings.EqualFold(a.Attribute, "PARAMS") && !strings.EqualFold(a.Attribute, "PARAM") {
			continue
		}
		words, _ := cluster.SplitCommand(a.Value) // the command reports that error
		for _, word := range words {
			if m := joinedParams.FindStringSubmatch(word); m != nil && !cluster.Secret(m[1]) {
				s.Warn(`PARAMS: everything after the comma is part of the value of %s. To set %s too, separate them by a blank: PARAMS="%[1]s:... %[2]s:..."`,
					m[1], m[2])
			}
		}
	}
}
