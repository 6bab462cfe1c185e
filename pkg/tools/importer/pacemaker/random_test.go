package pacemaker

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// randomCIB returns a well-formed CIB in which any kind of resource may meet any kind of constraint.
func randomCIB(seed uint64) string {
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	var ids []string
	id := func() string {
		ids = append(ids, fmt.Sprint("r", len(ids)))
		return ids[len(ids)-1]
	}
	options := func() string {
		return pick("", "", "", "", meta(pick("clone-max=1", "clone-max=2", "ordered=false", "priority=5", "resource-stickiness=9", "odd=1")))
	}
	leaf := func() string {
		name := id()
		return pick(job(name, options()), job(name, ops(`<op name="monitor" interval="5"/>`)), vip(name, fmt.Sprint("10.1.1.", len(ids))),
			mount(name, pick("/dev/drbd0", "/dev/drbd1", "/dev/"+name), pick("/a", "/a/b", "/"+name)), primitive(name, "lsb:x"),
			primitive(name, "LVM", params("volgrpname="+name)), primitive(name, "ocf:pacemaker:ping", params("host_list=10.0.0.1", pick("a=b", "failure_score=1"))),
			primitive(name, pick("stonith:fence_ilo", "stonith:fence_scsi", "stonith:ssh", "ClusterMon", "galera"), options()))
	}
	var resources, constraints strings.Builder
	for range 1 + random.IntN(6) {
		switch random.IntN(8) {
		case 0, 1:
			resources.WriteString(wrap("group", id(), options(), leaf(), leaf()))
		case 2:
			resources.WriteString(wrap(pick("clone", "clone", "clone", "master", "bundle"), id(), options(), leaf()))
		case 3:
			resources.WriteString(wrap("clone", id(), options(), wrap("group", id(), leaf(), leaf())))
		case 4:
			resources.WriteString(wrap("master", id(), meta("clone-max=2"), primitive(id(), pick("ocf:linbit:drbd", "pgsqlms"))))
		default:
			resources.WriteString(leaf())
		}
	}
	for range random.IntN(8) {
		a, b, score := pick(ids...), pick(ids...), pick("INFINITY", "INFINITY", "-INFINITY", "100", "-100", "0")
		constraints.WriteString(pick(
			with(a, b, score, pick("", "", `with-rsc-role="Master"`, `with-rsc-role="Slave"`, `rsc-role="Master"`)),
			before(a, b, pick("", "", `kind="Optional"`, `symmetrical="false"`, `first-action="stop"`, `then-action="stop"`, `first-action="promote"`)),
			onPrimary(a, b), fmt.Sprintf(`<rsc_location rsc=%q node=%q score=%q/>`, a, pick("a", "b", "c"), score),
			rule(a, `score="`+score+`"`, `<expression attribute="pingd" operation="`+pick("lt", "gte")+`" value="1"/>`)))
	}
	return cibOf(resources.String(), constraints.String())
}

// FuzzTranslation reaches the combinations of resources and constraints that changes of bytes seldom do.
func FuzzTranslation(f *testing.F) {
	for seed := range uint64(100) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) { checkAnyImport(t, randomCIB(seed), nil) })
}
