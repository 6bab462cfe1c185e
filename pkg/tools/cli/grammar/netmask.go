package grammar

import (
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

var dottedMask = regexp.MustCompile(`/\d+\.\d+\.\d+\.\d+`)

// withPrefixLengths rewrites 10.1.1.1/255.255.255.0 as 10.1.1.1/24 in the addresses of a command.
func withPrefixLengths(s *session.Session) (err error) {
	for i := range s.Set {
		a := &s.Set[i]
		if !slices.Contains([]string{"ADDRESS", "ADDRESSES", "IPADDR"}, strings.ToUpper(a.Attribute)) {
			continue
		}
		a.Value = dottedMask.ReplaceAllStringFunc(a.Value, func(mask string) string {
			ones, bits := net.IPMask(net.ParseIP(mask[1:]).To4()).Size()
			if bits == 0 {
				err = exit.Fail(exit.Incorrect, "%s: %s is not a netmask; use one such as 255.255.255.0, or a prefix length such as /24",
					strings.ToUpper(a.Attribute), mask[1:])
			}
			return "/" + strconv.Itoa(ones)
		})
	}
	return err
}
