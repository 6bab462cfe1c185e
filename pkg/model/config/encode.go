package config

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// EncodeCluster writes a definition as a cluster file, with keys in the definition's order and defaults omitted. The
// output is deterministic, and decodes to an equal definition. It refuses a definition that DecodeCluster would refuse.
//
// The text contains the parameters of fence devices, including secrets, so store it in files of mode 0600.
func EncodeCluster(d *cluster.Definition) ([]byte, error) { return encodeCluster(d, false) }

// EncodeChange is like EncodeCluster, for a text that goes to the leader. It leaves the default of on_release_failure to
// the leader, who knows whether all members can read it.
func EncodeChange(d *cluster.Definition) ([]byte, error) {
	return encodeCluster(d, d.Settings.Dialect != cluster.DialectPowerHA)
}

func encodeCluster(d *cluster.Definition, omitAuto bool) ([]byte, error) {
	if problems := d.Validate(); len(problems) > 0 {
		return nil, fmt.Errorf("write the cluster file: the configuration has %d problems, first: %v", len(problems), problems[0])
	}
	d = d.Sparse()
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; omitAuto && g.OnReleaseFailure == cluster.OnReleaseFailureAuto {
			g.OnReleaseFailure = ""
		}
	}
	var e encoder
	e.fields(reflect.ValueOf(d).Elem(), 0)
	return marked(e.String()), nil
}

type encoder struct{ strings.Builder }

const widest = 110 // maximum columns of a one-line value

// fields writes a struct's keys at the given indentation.
func (e *encoder) fields(v reflect.Value, indent int) {
	for key, value := range saidIn(v) {
		if indent == 0 && key != keysOf(v.Type()).keys[0] && value.Kind() != reflect.String {
			if last := strings.TrimSuffix(e.String(), "\n"); strings.Contains(last, "\n") || value.Kind() == reflect.Struct || long(value) {
				e.WriteString("\n") // a blank line between the file's lists
			}
		}
		e.entry(key, value, indent)
	}
}

// long reports whether a list is written over several lines.
func long(v reflect.Value) bool { _, ok := flow(v); return !ok || len(mustFlow(v)) > widest-20 }

func mustFlow(v reflect.Value) string { s, _ := flow(v); return s }

// entry writes "key: value", with the value on the same line if it fits.
func (e *encoder) entry(key string, v reflect.Value, indent int) {
	pad := strings.Repeat("  ", indent)
	if s, ok := flow(v); ok && len(pad)+len(key)+2+len(s) <= widest {
		e.WriteString(pad + scalar(key) + ": " + s + "\n")
		return
	}
	for v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	e.WriteString(pad + scalar(key) + ":")
	switch v.Kind() {
	case reflect.Struct:
		e.WriteString("\n")
		e.fields(v, indent+1)
	case reflect.Map:
		e.WriteString("\n")
		for _, k := range mapKeys(v) {
			e.entry(k, v.MapIndex(reflect.ValueOf(k)), indent+1)
		}
	case reflect.Slice:
		e.WriteString("\n")
		for i := range v.Len() {
			e.item(v.Index(i), indent+1)
		}
	default:
		e.WriteString(" " + mustFlow(v) + "\n")
	}
}

// item writes one list entry after a dash.
func (e *encoder) item(v reflect.Value, indent int) {
	pad := strings.Repeat("  ", indent)
	if name := bareName(v); name != "" {
		e.WriteString(pad + "- " + scalar(name) + "\n")
		return
	}
	// Only a struct can be spread over several lines.
	if oneLine(v) {
		if s, ok := flow(v); ok && (v.Kind() != reflect.Struct || len(pad)+2+len(s) <= widest) {
			e.WriteString(pad + "- " + s + "\n")
			return
		}
	}
	var inner encoder
	inner.fields(v, indent+1)
	text := inner.String()
	e.WriteString(pad + "- " + strings.TrimPrefix(text, strings.Repeat("  ", indent+1)))
}

// oneLine reports whether people usually write the value on one line.
func oneLine(v reflect.Value) bool {
	switch v.Type() {
	case reflect.TypeFor[cluster.ResourceGroup](), reflect.TypeFor[cluster.ApplicationController](), reflect.TypeFor[cluster.ApplicationMonitor](), reflect.TypeFor[cluster.FileSystem](),
		reflect.TypeFor[cluster.FenceDevice]():
		return false
	}
	return true
}

// flow formats a value on one line. It returns false if the value contains a list of structs, which needs several.
func flow(v reflect.Value) (string, bool) {
	switch {
	case v.Type() == durationType:
		return cluster.FormatDuration(time.Duration(v.Int())), true
	case v.Kind() == reflect.Pointer:
		return flow(v.Elem())
	}
	switch v.Kind() {
	case reflect.String:
		return scalar(v.String()), true
	case reflect.Bool:
		return strconv.FormatBool(v.Bool()), true
	case reflect.Int:
		return strconv.FormatInt(v.Int(), 10), true
	case reflect.Slice:
		var parts []string
		for i := range v.Len() {
			item := v.Index(i)
			if item.Kind() == reflect.Struct {
				// A list of bare names is written as one.
				if name := bareName(item); name != "" {
					parts = append(parts, scalar(name))
					continue
				}
				return "", false
			}
			s, _ := flow(item)
			if item.Kind() == reflect.String && strings.Contains(s, ":") && s[0] != '"' {
				s = `"` + s + `"` // inside brackets, some parsers read a:b as a mapping
			}
			parts = append(parts, s)
		}
		return "[" + strings.Join(parts, ", ") + "]", true
	case reflect.Map:
		var parts []string
		for _, k := range mapKeys(v) {
			s, _ := flow(v.MapIndex(reflect.ValueOf(k)))
			parts = append(parts, scalar(k)+": "+s)
		}
		return "{" + strings.Join(parts, ", ") + "}", true
	}
	var parts []string
	for key, value := range saidIn(v) {
		s, ok := flow(value)
		if !ok {
			return "", false
		}
		parts = append(parts, key+": "+s)
	}
	return "{" + strings.Join(parts, ", ") + "}", v.Type() != reflect.TypeFor[cluster.Settings]()
}

// bareName returns the name of a node or network that has no other fields set, and "" otherwise.
func bareName(v reflect.Value) string {
	if !shortForm[v.Type()] {
		return ""
	}
	for i := range v.NumField() {
		if v.Type().Field(i).Name != "Name" && !v.Field(i).IsZero() && !(v.Field(i).Kind() == reflect.Map && v.Field(i).Len() == 0) {
			return ""
		}
	}
	return v.FieldByName("Name").String()
}

func mapKeys(v reflect.Value) []string {
	m := map[string]bool{}
	for _, k := range v.MapKeys() {
		m[k.String()] = true
	}
	return slices.Sorted(maps.Keys(m))
}

var (
	plainText = regexp.MustCompile(`^[A-Za-z/][A-Za-z0-9_./@%+-]*(:[A-Za-z0-9_./@%+-]+)*$`)
	addresses = regexp.MustCompile(`^[0-9]{1,3}(\.[0-9]{1,3}){3}(/[0-9]{1,3})?$`)
	wholeNo   = regexp.MustCompile(`^(0|[1-9][0-9]{0,17})$`)
)

// isWord spares most names the pattern plainText.
func isWord(s string) bool {
	isLetter := func(r rune) bool { return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r == '/' }
	return isLetter(rune(s[0])) && !strings.ContainsFunc(s, func(r rune) bool { return !isLetter(r) && r != '_' && (r < '0' || r > '9') })
}

// scalar returns s unquoted if it is unambiguous, and in double quotes otherwise.
func scalar(s string) string {
	switch strings.ToLower(s) {
	case "true", "false", "yes", "no", "on", "off", "null", "y", "n", "inf", "nan", "":
	default:
		if isWord(s) || plainText.MatchString(s) || addresses.MatchString(s) || wholeNo.MatchString(s) {
			return s
		}
	}
	var b strings.Builder
	b.WriteByte('"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b.WriteByte('\\')
			b.WriteRune(r)
		case unicode.IsPrint(r):
			b.WriteRune(r)
		case r <= 0xffff:
			fmt.Fprintf(&b, "\\u%04x", r)
		default:
			fmt.Fprintf(&b, "\\U%08x", r)
		}
	}
	b.WriteByte('"')
	return b.String()
}
