package nim

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// An Object is a NIM object, such as a machine, a resource or a network.
type Object struct {
	Name  string
	Attrs []Attr // in the order in which NIM prints them
}

// An Attr is one attribute of an object or of an operation.
type Attr struct{ Name, Value string }

// Get returns an attribute's value, or "" if there is none.
func (o *Object) Get(name string) string {
	i := slices.IndexFunc(o.Attrs, func(a Attr) bool { return a.Name == name })
	if i < 0 {
		return ""
	}
	return o.Attrs[i].Value
}

// Classes and types that are used here (lsnim -P -c; powercampus).
const (
	ClassMachines  = "machines"
	ClassResources = "resources"
	TypeMaster     = "master"
	TypeStandalone = "standalone"
	TypeDiskless   = "diskless"
	TypeSource     = "lpp_source"
	TypeSPOT       = "spot"
	TypeImage      = "mksysb"
)

// The states in which an object can be used (powercampus: lsnim -l of a spot and of a machine).
const (
	readyResource = "ready for use"
	readyMachine  = "ready for a NIM operation"
)

// Ready reports whether NIM says that the object can be used.
func (o *Object) Ready() bool {
	if o.Get("class") == ClassMachines {
		return o.Get("Cstate") == readyMachine
	}
	return o.Get("Rstate") == readyResource
}

// IsClient reports whether the object is a client of a supported type.
func (o *Object) IsClient() bool { return o.Get("type") == TypeStandalone || o.Diskless() }

// running reports what NIM last found out about a machine (powercampus).
func (o *Object) running() bool { return o.Get("Mstate") == "currently running" }

// Host returns the host name of a machine: the second word of its first interface, as in "net1 aix01.example.com 0"
// (powercampus).
func (o *Object) Host() string {
	if f := strings.Fields(o.Get("if1")); len(f) > 1 {
		return f[1]
	}
	return ""
}

// Level returns the level of AIX in a SPOT or an image, or the zero Level if NIM does not report one.
func (o *Object) Level() Level {
	l, _ := ParseLevel(cmp.Or(o.Get("oslevel_s"), o.Get("oslevel_r")))
	return l
}

var (
	objectLine = regexp.MustCompile(`^(\S+):\s*$`)
	attrLine   = regexp.MustCompile(`^\s+(\S+)\s+=\s?(.*)$`)
)

// Parse parses the output of lsnim -l: a line with the name and a colon, followed by one indented line for each
// attribute. A value may contain newlines (info); a continuation line belongs to the attribute above it.
func Parse(text string) ([]Object, error) {
	var out []Object
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		line = strings.TrimRight(line, " \t\r")
		// A continuation line may look like a name ("Usage:"), but it is not followed by a class attribute.
		if m := objectLine.FindStringSubmatch(line); m != nil && (len(out) == 0 || beginsObject(lines[i+1:])) {
			out = append(out, Object{Name: m[1]})
			continue
		}
		if line == "" {
			continue
		}
		if len(out) == 0 {
			return nil, fmt.Errorf("lsnim: %q stands before the first object", line)
		}
		o := &out[len(out)-1]
		if m := attrLine.FindStringSubmatch(line); m != nil {
			o.Attrs = append(o.Attrs, Attr{m[1], m[2]})
		} else if n := len(o.Attrs); n > 0 {
			o.Attrs[n-1].Value += " " + strings.TrimSpace(line)
		} else {
			return nil, fmt.Errorf("lsnim: %q is not an attribute of %s", line, o.Name)
		}
	}
	return out, nil
}

// beginsObject reports whether the lines up to the next name include a class, as every object's do.
func beginsObject(lines []string) bool {
	for _, line := range lines {
		if objectLine.MatchString(line) {
			break
		}
		if m := attrLine.FindStringSubmatch(line); m != nil && m[1] == "class" {
			return true
		}
	}
	return false
}

// A Level is a level of AIX: version and release, technology level, service pack. Unknown parts are -1.
type Level struct {
	Release, Technology, Service int
	known                        bool
}

var errLevel = errors.New("is not a level of AIX, such as 7300-02-02-2420")

// ParseLevel parses a level as oslevel prints it (7300-02-02-2420, 7300-02), or the level of the fileset bos.rte
// (7.3.2.1). In the latter, the third number is the technology level (IBM: AIX service strategy), and the last is not a
// service pack.
func ParseLevel(text string) (Level, error) {
	text = strings.TrimSpace(text)
	l := Level{Technology: -1, Service: -1}
	parts := strings.Split(text, "-")
	if v := strings.Split(text, "."); len(v) >= 3 {
		parts = []string{v[0] + v[1] + "00", v[2]}
	}
	for i, to := range []*int{&l.Release, &l.Technology, &l.Service} {
		if i >= len(parts) {
			break
		}
		n, err := strconv.Atoi(parts[i])
		if err != nil || n < 0 || i == 0 && len(parts[0]) != 4 {
			return Level{}, fmt.Errorf("%q %w", text, errLevel)
		}
		*to = n
	}
	l.known = true
	return l, nil
}

// Known reports whether the level is set.
func (l Level) Known() bool { return l.known }

// Newer reports whether the level is certainly newer than the other. A part that is unknown in either level does not
// count as a difference.
func (l Level) Newer(than Level) bool {
	if !l.known || !than.known {
		return false
	}
	for _, p := range [][2]int{{l.Release, than.Release}, {l.Technology, than.Technology}, {l.Service, than.Service}} {
		if p[0] < 0 || p[1] < 0 {
			return false
		}
		if p[0] != p[1] {
			return p[0] > p[1]
		}
	}
	return false
}

func (l Level) String() string {
	if !l.known {
		return "unknown"
	}
	s := fmt.Sprintf("%04d", l.Release)
	for _, n := range []int{l.Technology, l.Service} {
		if n >= 0 {
			s += fmt.Sprintf("-%02d", n)
		}
	}
	return s
}
