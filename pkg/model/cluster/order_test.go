package cluster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// ordered builds a definition with one group from a shorthand for its resources, "vg:v ip:a fs:f=/f ex:e=/f/x app:b",
// and for its order: "app1>fs1,ip" (app1 after fs1 and ip), "serial:a,b", "parallel:a,b".
func ordered(t *testing.T, resources, order string) (*Definition, *ResourceGroup) {
	t.Helper()
	d := &Definition{ResourceGroups: []ResourceGroup{{Name: "g"}}}
	g := &d.ResourceGroups[0]
	for word := range strings.FieldsSeq(resources) {
		kind, rest, _ := strings.Cut(word, ":")
		name, at, _ := strings.Cut(rest, "=")
		switch kind {
		case "vg":
			g.VolumeGroups, d.VolumeGroups = append(g.VolumeGroups, name), append(d.VolumeGroups, VolumeGroup{Name: name})
		case "ip":
			g.ServiceIPs, d.ServiceIPs = append(g.ServiceIPs, name), append(d.ServiceIPs, ServiceIP{Name: name})
		case "fs":
			g.FileSystems, d.FileSystems = append(g.FileSystems, name), append(d.FileSystems, FileSystem{Name: name, MountPoint: at, Device: "/dev/" + name})
		case "ex":
			g.NFSExports, d.NFSExports = append(g.NFSExports, name), append(d.NFSExports, NFSExport{Name: name, Directory: at})
		case "app":
			g.Applications = append(g.Applications, name)
			d.ApplicationControllers = append(d.ApplicationControllers, ApplicationController{Name: name})
		default:
			t.Fatal(word)
		}
	}
	for word := range strings.FieldsSeq(order) {
		if list, ok := strings.CutPrefix(word, "serial:"); ok {
			g.Serial = strings.Split(list, ",")
		} else if list, ok := strings.CutPrefix(word, "parallel:"); ok {
			g.Parallel = strings.Split(list, ",")
		} else if word == "sequential" {
			g.RecoveryMethod = RecoverSequentially
		} else if word == "fsfirst" {
			g.FSBeforeIP = true
		} else {
			later, earlier, _ := strings.Cut(word, ">")
			if g.After == nil {
				g.After = map[string][]string{}
			}
			g.After[later] = strings.Split(earlier, ",")
		}
	}
	return d, g
}

func shown(stages [][]Step) string {
	var out []string
	for _, s := range stages {
		var row []string
		for _, r := range s {
			row = append(row, r.Name)
		}
		out = append(out, strings.Join(row, "+"))
	}
	return strings.Join(out, " ")
}

func TestGroupStages(t *testing.T) {
	const usual = "vg:v vg:w ip:a ip:b fs:f=/f fs:in=/f/in fs:g=/g app:x app:y app:z"
	const exports = usual + " ex:e=/f/in/x"
	for _, c := range []struct{ resources, order, want string }{
		{"", "", ""},
		{usual, "", "v w a+b f+g in x y z"}, // PowerHA's order is the default
		{usual, "fsfirst", "v w f+g in a+b x y z"},
		{usual, "sequential", "v w a+b f in g x y z"},
		{usual, "parallel:x,y,z", "v w a+b f+g in x+y+z"},
		{usual, "parallel:y,z", "v w a+b f+g in x y+z"},
		{usual, "parallel:x,z", "v w a+b f+g in x y z"}, // y is between them
		{usual, "parallel:v,w", "v+w a+b f+g in x y z"},
		{usual, "sequential parallel:in,g", "v w a+b f in+g x y z"},
		{usual, "serial:b,a", "v w b a f+g in x y z"},
		{usual, "serial:z,y,x", "v w a+b f+g in z y x"},
		{usual, "serial:g,f", "v w a+b g f in x y z"},
		{usual, "x>z", "v w a+b f+g in y z x"},
		{usual, "a>y", "v w b f+g in x y a+z"},         // the address comes after its application; z gains no dependency
		{usual, "a>z", "v w b f+g in x y z a"},         // last
		{usual, "a>z b>a", "v w f+g in x y z a b"},     // its dependants move too
		{usual, "a>f", "v w b f+g a+in x y z"},         // a moves among the file systems
		{usual, "f>a", "v w a+b f+g in x y z"},         // true anyway
		{usual, "a>x z>a y>x", "v w b f+g in x a+y z"}, // an application that needs an address that needs an application
		{usual, "w>a fsfirst", "v a+b w f+g in x y z"}, // the file systems follow their volume group, after the addresses
		{usual, "y>v parallel:x,y,z", "v w a+b f+g in x+y+z"},
		// Addresses come after exports, because an NFS client must not find the address without the export.
		{exports, "", "v w f+g in e a+b x y z"},
		{exports, "fsfirst", "v w f+g in e a+b x y z"},
		{exports, "g>e", "v w f in e g a+b x y z"}, // an export before an unrelated file system
		{exports, "e>x", "v w f+g in x e+y a+b+z"}, // after an NFS server that the group starts
		{exports, "e>a", "v w f+g in a e b x y z"}, // unless explicitly requested
		{exports, "a>y", "v w f+g in e b x y a+z"},
		{"fs:data=/d vg:data app:data", "application_controller/data>file_system/data", "data data data"},
		{"fs:b=/b fs:a=/a app:x app:y", "y>a parallel:x,y", "b+a x+y"},
	} {
		d, g := ordered(t, c.resources, c.order)
		if got := shown(d.Stages(g)); got != c.want {
			t.Errorf("%q with %q:\n     %s\nnot  %s", c.resources, c.order, got, c.want)
		}
	}
	// File systems that form a cycle each appear exactly once.
	d, g := ordered(t, "fs:a=/a/x fs:b=/b/x fs:c=/c app:x app:y", "parallel:x,y")
	d.FileSystems[0].Device, d.FileSystems[1].Device = "/b/x/image", "/a/x/image"
	if got := shown(d.Stages(g)); strings.Count(got, "a") != 1 || strings.Count(got, "b") != 1 || !strings.HasSuffix(got, "x+y") {
		t.Errorf("a circle: %s", got)
	}
}

// An impossible order is refused with the path of the offending rule.
func TestImpossibleOrdersAreRefused(t *testing.T) {
	const usual = "vg:v ip:a ip:b fs:f=/f fs:in=/f/in ex:e=/f/x app:x app:y app:z"
	for _, c := range []struct{ order, path, want string }{
		{"x>nobody", "after.x[0]", `the group has no resource "nobody"`},
		{"nobody>x", "after.nobody", `the group has no resource "nobody"`},
		{"x>yy", "after.x[0]", `did you mean "y"`},
		{"x>x", "after.x[0]", "application controller x cannot come after itself"},
		{"x>y y>x", "after.y[0]", "application controller y comes after application controller x, but application controller x comes after application controller y"},
		{"x>y y>z z>x", "after.z[0]", "application controller x comes after application controller y, application controller y comes after application controller z"},
		{"serial:a,x,b b>z z>a a>b", "after.z[0]", "the order is impossible"},
		{"f>in", "after.f[0]", "file system in needs file system f"},
		{"v>f", "after.v[0]", "file system f needs volume group v"},
		{"v>x x>f", "after.x[0]", "the order is impossible"},
		{"f>e", "after.f[0]", "nfs export e needs file system f"},
		{"serial:x", "serial", "more than one resource"},
		{"serial:x,y,x", "serial[2]", ""},
		{"serial:x,q", "serial[1]", "no resource"},
		{"serial:x,y parallel:x,y", "parallel[1]", "application controller y comes after application controller x"},
		{"parallel:f,in", "parallel[1]", "file system in needs file system f"},
		{"parallel:x,x", "parallel[1]", ""},
		{"y>a,a", "after.y[1]", ""},
		{"file_system/x>a", "after.file_system/x", "no resource"},
	} {
		d, g := ordered(t, usual, c.order)
		v := groupRules{&validator{d: d}}
		v.ordersInGroups()
		found := false
		for _, p := range v.problems {
			found = found || p.Path == "resource_groups[0]."+c.path && strings.Contains(p.String(), c.want)
		}
		if !found {
			t.Errorf("%s: %v, wanted %q at %s", c.order, v.problems, c.want, c.path)
		}
		n := 0
		for _, s := range d.Stages(g) { // even so, Stages must not drop a resource
			n += len(s)
		}
		if n != 9 {
			t.Errorf("%s: %d resources in %s", c.order, n, shown(d.Stages(g)))
		}
	}
	d, _ := ordered(t, "fs:data=/d vg:data app:x", "x>data")
	v := groupRules{&validator{d: d}}
	v.ordersInGroups()
	if len(v.problems) != 1 || !strings.Contains(v.problems[0].String(), "one of volume_group/data, file_system/data") {
		t.Errorf("two of one name: %v", v.problems)
	}
	d, g := ordered(t, usual, "")
	g.After = map[string][]string{"x": {}}
	v = groupRules{&validator{d: d}}
	v.ordersInGroups()
	if len(v.problems) != 1 || !strings.Contains(v.problems[0].String(), "is empty") {
		t.Errorf("an empty list: %v", v.problems)
	}
}

// Every accepted order is honoured. Each resource is in exactly one stage, after all its predecessors, and resources of
// a serial kind share a stage only if marked parallel.
func TestStagesHonourOrderingRules(t *testing.T) {
	accepted := 0
	for seed := range uint64(3000) {
		rnd := rand.New(rand.NewPCG(seed, 7))
		var words []string
		for i := range 2 + rnd.IntN(7) {
			kind := []string{"vg", "ip", "fs", "app"}[rnd.IntN(4)]
			words = append(words, fmt.Sprintf("%s:r%d=/r%d", kind, i, rnd.IntN(9)))
		}
		d, g := ordered(t, strings.Join(words, " "), "")
		pick := func() string { return fmt.Sprintf("r%d", rnd.IntN(len(words))) }
		g.After = map[string][]string{}
		for range rnd.IntN(5) {
			k := pick()
			if e := pick(); !slices.Contains(g.After[k], e) {
				g.After[k] = append(g.After[k], e)
			}
		}
		if rnd.IntN(2) == 0 {
			a, b := pick(), pick()
			g.Parallel = []string{a, b}
		}
		g.FSBeforeIP = rnd.IntN(2) == 0
		v := groupRules{&validator{d: d}}
		v.ordersInGroups()
		at, n := map[string]int{}, 0
		stages := d.Stages(g)
		for k, s := range stages {
			for _, r := range s {
				at[r.Name] = k
				n++
			}
		}
		if n != len(words) || len(at) != len(words) {
			t.Fatalf("seed %d: %v of %v", seed, shown(stages), words)
		}
		if len(v.problems) > 0 {
			continue
		}
		accepted++
		for later, list := range g.After {
			for _, earlier := range list {
				if at[later] <= at[earlier] {
					t.Fatalf("seed %d: %s is to come after %s: %s", seed, later, earlier, shown(stages))
				}
			}
		}
		for _, s := range stages {
			for i, a := range s {
				for _, b := range s[i+1:] {
					one := a.Class == b.Class && (a.Class == "volume_group" || a.Class == "application_controller")
					if one && !(slices.Contains(g.Parallel, a.Name) && slices.Contains(g.Parallel, b.Name)) {
						t.Fatalf("seed %d: %v and %v at once: %s", seed, a, b, shown(stages))
					}
				}
			}
		}
	}
	if accepted < 500 {
		t.Errorf("only %d of the definitions were accepted: this shows little", accepted)
	}
}

func TestOrderFollowsRenames(t *testing.T) {
	d, g := ordered(t, "ip:a fs:data=/d vg:data app:x app:y app:z", "x>file_system/data,y serial:y,x,z parallel:a,z")
	d.RenameReferences("file_system", "data", "store")
	d.RenameReferences("application_controller", "x", "xx")
	if got := fmt.Sprint(g.After, g.Serial, g.Parallel); got != "map[xx:[file_system/store y]] [y xx z] [a z]" {
		t.Error(got)
	}
	d.Forget("application_controller", "y")
	if got := fmt.Sprint(g.After, g.Serial, g.Parallel); got != "map[xx:[file_system/store]] [xx z] [a z]" {
		t.Error(got)
	}
	d.Forget("application_controller", "xx")
	if got := fmt.Sprint(g.After, g.Serial, g.Parallel); got != "map[] [] [a z]" || g.After != nil {
		t.Error(got)
	}
}

// A large group built as a worst case must still be fast.
func BenchmarkStages(b *testing.B) {
	d := &Definition{ResourceGroups: []ResourceGroup{{Name: "g", Parallel: []string{"f0"}}}}
	g := &d.ResourceGroups[0]
	at := ""
	for i := range 500 {
		name := fmt.Sprintf("f%d", i)
		at += "/" + name
		g.FileSystems, d.FileSystems = append(g.FileSystems, name), append(d.FileSystems, FileSystem{Name: name, MountPoint: at})
		g.VolumeGroups = append(g.VolumeGroups, "v"+name)
		g.Applications = append(g.Applications, "a"+name)
		if i > 0 && i < 250 {
			g.Parallel = append(g.Parallel, "a"+name)
		}
	}
	for b.Loop() {
		groupRules{&validator{d: d}}.ordersInGroups()
		d.Stages(g)
	}
}
