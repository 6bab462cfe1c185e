package cluster

import (
	"index/suffixarray"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
)

// harmless lists the texts of a definition that everybody with the role view may read, by type. They name objects,
// places and policies. Any other text is for administrators only, so a new attribute is hidden until it is listed here.
var harmless = map[string]string{
	"Definition":            "Name",
	"Node":                  "Name Site Addresses Interfaces",
	"Network":               "Name Distribution SourceIP ProbeTargets",
	"ServiceIP":             "Name Address Network Interface Site RoutedBy",
	"PersistentIP":          "Name Address Node Network",
	"VolumeGroup":           "Name PhysicalVolumes Mode FailureAction",
	"RawDisk":               "Name Device Owner Group Permissions",
	"NFSExport":             "Name Directory Clients",
	"FileSystem":            "Name Device MountPoint Type Check",
	"ApplicationController": "Name Agent StartScript StopScript ReloadScript StartupMode Monitors CopyMethod Config Assistant StandbyAssistant Sequence",
	"ApplicationMonitor":    "Name Type Mode Processes PIDFile Owner MonitorMethod FailureAction NotifyMethod CleanupMethod RestartMethod Host",
	"FenceDevice":           "Name Agent Nodes Site",
	"Repository":            "Name Device UUID Site",
	"ResourceGroup": "Name Nodes Startup Fallover Fallback NodePriorityPolicy NodePriorityScript FallbackAt ServiceIPs VolumeGroups " +
		"FileSystems RawDisks NFSExports Applications Network RecoveryMethod After Serial Parallel OnReleaseFailure Conditions " +
		"MirroredDisks SitePolicy SiteFailure WritesReach NFSState Description",
	"Dependency":     "Parent Child Start Stop After SameNode Apart SameSite",
	"DifferentNodes": "High Intermediate Low",
	"FallbackTimer":  "Name Repeats TimeZone",
	"Method":         "Name Type File Description Nodes Events Severity Groups Text Server TLS From SecretFile CAFile",
	"EventCommands":  "Name Notify Pre Post Recovery",
	"UserEvent":      "Name Condition Nodes Recovery RunOn",
	"Waiver":         "Name Check Node Object Reason Expires",
	"FileCollection": "Name Files Description Nodes Source",
	"Store":          "Name Directory Nodes URL KeyFile",
	"Job":            "Name Store At Scratch Files Exclude Command VolumeGroups Hosts Nodes ResourceGroup Before After Compress Encrypt TimeZone Guard",
	"Settings":       "Profile DeadmanMode Changes ActionPlan AcquisitionOrder ReleaseOrder Dialect BadLink SiteFailure",
	"Condition":      "Name Processes Owner Script Ping Group Host StandbyOf",
	"MirroredDisk":   "Name Disk Network",
	"Site":           "Name MirrorPools",
}

// A text is a value of the definition that consists of words: a string, a list, or one entry of a map.
type text struct {
	object     any // points to the struct that has it
	class      string
	name       string // of the object
	field, key string // as in a cluster file; key is that of a map
	harmless   bool
	words      []string
	set        func(words []string)
}

// place says which value of which object it is.
func (t *text) place() string {
	return strings.TrimSuffix(t.field+" "+t.key, " ") + " of " + strings.TrimSpace(t.class+" "+t.name)
}

// eachText calls f for each text of the definition that is not empty.
func (d *Definition) eachText(f func(*text)) { eachTextOf(reflect.ValueOf(d).Elem(), "cluster", f) }

func eachTextOf(v reflect.Value, class string, f func(*text)) {
	switch v.Kind() {
	case reflect.Pointer:
		eachTextOf(v.Elem(), class, f)
	case reflect.Slice:
		for i := range v.Len() {
			eachTextOf(v.Index(i), class, f)
		}
	case reflect.Struct:
		t := text{object: v.Addr().Interface(), class: class}
		fields := structFields[v.Type()]
		if at := slices.IndexFunc(fields, func(x field) bool { return x.name == "Name" }); at >= 0 {
			t.name = v.Field(fields[at].index).String()
		}
		for _, x := range fields {
			value := v.Field(x.index)
			if t.field, t.harmless = x.key, x.harmless; !value.IsZero() && !t.visit(value, value.Set, f) {
				eachTextOf(value, strings.TrimSuffix(t.field, "s"), f)
			}
		}
	}
}

// visit calls f with the words of a value. It returns false if the value is of another kind.
func (t text) visit(v reflect.Value, set func(reflect.Value), f func(*text)) bool {
	switch list, isList := reflect.TypeAssert[[]string](v); {
	case v.Kind() == reflect.String:
		t.words, t.set = []string{v.String()}, func(words []string) { set(reflect.ValueOf(words[0]).Convert(v.Type())) }
	case isList:
		t.words, t.set = list, func(words []string) { set(reflect.ValueOf(words)) }
	case v.Kind() == reflect.Map:
		for _, key := range v.MapKeys() {
			t.key = key.String()
			t.visit(v.MapIndex(key), func(value reflect.Value) { v.SetMapIndex(key, value) }, f)
		}
		return true
	default:
		return false
	}
	if len(t.words) > 0 {
		f(&t)
	}
	return true
}

// public returns the words as others than administrators see them. It keeps only what Holdfast itself reads in a value,
// so that the definition stays valid.
func (t *text) public() []string {
	first := t.words[0]
	if t.harmless {
		return t.words
	}
	switch o := t.object.(type) {
	case *ApplicationController:
		if o.Promotable && t.key == "rep_mode" { // sync or async
			return t.words
		}
	case *ServiceIP:
		if address, _, _ := strings.Cut(first, "/"); canonical(address) == canonical(o.Address) {
			return []string{address}
		}
	case *FileSystem:
		options := strings.Split(first, ",")
		shown := slices.DeleteFunc(slices.Clone(options), func(option string) bool { return option != "bind" && option != "loop" })
		if len(shown) < len(options) {
			shown = append(shown, Hidden)
		}
		return []string{strings.Join(shown, ",")}
	case *ApplicationMonitor, *Condition:
		if t.field == "url" {
			return []string{endpoint.Public(first)}
		}
	case *Method:
		if t.field == "contacts" && isURL(first) {
			return []string{"https://" + Hidden}
		} else if t.field == "contacts" { // mail addresses, or the file that has a URL
			return t.words
		}
	}
	return []string{Hidden}
}

// Public returns a copy of the definition for others than administrators. It has *** for arguments, parameters, options
// and all other texts that are not known to be harmless.
func (d *Definition) Public() *Definition {
	c := d.Clone()
	c.eachText(func(t *text) {
		if shown := t.public(); !slices.Equal(shown, t.words) {
			t.set(shown)
		}
	})
	return c
}

// PrivateValues returns the values that Public hides, unless they also are a part of what it shows.
func (d *Definition) PrivateValues() []string {
	var shown []byte
	hidden := map[string]bool{}
	d.eachText(func(t *text) {
		public := t.public()
		shown = append(shown, t.key+" ["+strings.Join(public, " ")+"]\n"...)
		if slices.Equal(public, t.words) {
			return
		}
		for _, word := range t.words {
			hidden[word] = true
			if t.field == "options" {
				for option := range strings.SplitSeq(word, ",") {
					hidden[option] = true
				}
			}
		}
	})
	index := suffixarray.New(shown)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(hidden)), func(word string) bool { return word == "" || index.Lookup([]byte(word), 1) != nil })
}

// stars matches *** in the place of a value or of a part of one, but not within a word.
var stars = regexp.MustCompile(`(?:^|[^\pL\pN*]|^-\pL)\*\*\*(?:$|[^\pL\pN*])`)

// unhide puts the stored values in the place of those that Public has hidden.
func (d *Definition) unhide(stored map[string]text) {
	d.eachText(func(t *text) {
		if was, ok := stored[t.place()]; ok && slices.ContainsFunc(t.words, stars.MatchString) && slices.Equal(t.words, was.public()) {
			t.set(slices.Clone(was.words))
		}
	})
}

// HasStars reports whether Unmask or Starred have anything to do.
func (d *Definition) HasStars() (found bool) {
	d.eachText(func(t *text) {
		found = found || slices.ContainsFunc(t.words, func(word string) bool { return strings.Contains(word, Hidden) })
	})
	return found
}

// privateTexts returns the texts that are not harmless, by their places.
func (d *Definition) privateTexts() map[string]text {
	out := map[string]text{}
	d.eachText(func(t *text) {
		if !t.harmless {
			out[t.place()] = *t
		}
	})
	return out
}

// Starred returns the places of the values that have *** where the stored definition, which may be nil, has something
// else. Such a definition comes from an export without secrets, and must not be used.
func (d *Definition) Starred(stored *Definition) (places []string) {
	var known map[string]text
	if stored != nil {
		known = stored.privateTexts()
	}
	for place, t := range d.privateTexts() {
		if slices.ContainsFunc(t.words, func(word string) bool { return stars.MatchString(word) && !slices.Contains(known[place].words, word) }) {
			places = append(places, place)
		}
	}
	slices.Sort(places)
	return places
}
