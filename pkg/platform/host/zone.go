package host

import (
	"encoding/binary"
	"os"
	"regexp"
	"time"
)

// posixZone matches the start of a TZ value that is a rule rather than a name, such as NFT-1DFT,M3.5.0,M10.5.0 or
// <+03>-3.
var posixZone = regexp.MustCompile(`^([A-Za-z]{3,}|<[-+A-Za-z0-9]{3,}>)[-+]?[0-9]`)

// UseTimeZone makes local time follow a TZ value in POSIX form, which is common on AIX. Go understands only zone names
// and would show UTC. Call it first, before starting any goroutine.
func UseTimeZone() {
	if zone := zoneOfRule(os.Getenv("TZ")); zone != nil {
		time.Local = zone
	}
}

// zoneOfRule returns nil if tz is not a rule. Go does read such a rule at the end of a zone file (RFC 8536), so this
// builds a file that contains nothing else.
func zoneOfRule(tz string) *time.Location {
	if !posixZone.MatchString(tz) {
		return nil
	}
	if _, err := time.LoadLocation(tz); err == nil { // EST5EDT is a name too
		return nil
	}
	part := append([]byte("TZif2"), make([]byte, 15)...)
	for _, count := range []uint32{0, 0, 0, 0, 1, 4} { // no transitions, one local time type, four bytes of names
		part = binary.BigEndian.AppendUint32(part, count)
	}
	part = append(part, "\x00\x00\x00\x00\x00\x00UTC\x00"...)
	zone, err := time.LoadLocationFromTZData("Local", []byte(string(part)+string(part)+"\n"+tz+"\n"))
	if err != nil {
		return nil
	}
	return zone
}
