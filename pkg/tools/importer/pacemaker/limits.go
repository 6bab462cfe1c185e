package pacemaker

import "github.com/holdfast-ha/holdfast/pkg/model/cluster"

// roomForGroups is what the groups may take of the 100,000 words and signs that a cluster file can have.
const roomForGroups = 90_000

// limitSize refuses the units for which a cluster has no room.
func (t *translation) limitSize() {
	needed := map[*unit]int{}
	for _, l := range t.mandatoryLinks() {
		needed[l.then.unit]++
	}
	for _, set := range t.sets {
		needed[set.tiers[0][0]]++
	}
	total := map[string]int{}
	for _, u := range t.units {
		if !u.imported() {
			continue
		}
		own := u.objects()
		own["dependencies"] += needed[u]
		own["words"] = u.words(own)
		if b := u.main(); total["words"]+own["words"] > roomForGroups {
			t.refuse(b, b.Element, "one cluster file has no room for more groups; divide the cluster")
		}
		for _, class := range []string{"groups", "applications", "monitors", "addresses", "file systems", "volume groups", "dependencies"} {
			if b := u.main(); total[class]+own[class] > cluster.MaxObjects && u.refusal == "" {
				t.refuse(b, b.Element, "a cluster has at most %d %s", cluster.MaxObjects, class)
			}
		}
		for class, n := range own {
			if u.refusal == "" {
				total[class] += n
			}
		}
	}
}

// objects counts what the unit adds to the definition.
func (u *unit) objects() map[string]int {
	count, replicas := map[string]int{}, 0
	for _, m := range u.members {
		switch m.kind {
		case address:
			count["addresses"]++
		case fileSystem:
			count["file systems"]++
		case volumeGroup:
			count["volume groups"]++
		case application, database:
			count["applications"]++
			count["monitors"] += len(monitorOps(m))
		}
		if m.kind.replicated() {
			replicas++
		}
	}
	count["groups"] = max(1, replicas)
	if replicas > 1 {
		count["dependencies"] = replicas
	}
	return count
}

// words estimates the words and signs that the unit adds to the file. Long texts count too, because the file's bytes
// are limited as well.
func (u *unit) words(objects map[string]int) int {
	words := objects["groups"]*(36+2*u.nodes.count()) + 18*objects["monitors"] + 13*objects["dependencies"]
	for _, m := range u.members {
		words += 27 + len(m.ID)/8
		if m.kind < application {
			continue
		}
		words += 10
		for name, v := range m.Params {
			words += 4 + (len(name)+len(v.Text))/16
		}
	}
	return words
}
