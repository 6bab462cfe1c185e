package attribute

import (
	"errors"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Typed words a problem of the definition in clmgr's terms: "service_ip svc2: ADDRESS=10.9.9.9: ..." instead of
// "service_ips[1].address: ...", which points into a file that the user never wrote. A problem without such a path is
// left unchanged.
func Typed(d *cluster.Definition, p cluster.Problem) error {
	p.Text = withNames(d, p.Text)
	list, rest, _ := strings.Cut(p.Path, ".")
	class, name := &Class{}, ""
	list, index, inList := strings.Cut(list, "[")
	switch {
	case list == "settings" && rest != "":
		class, name = classOf("cluster"), d.Name
	case inList:
		class = classOfList(list)
		i, err := strconv.Atoi(strings.TrimSuffix(index, "]"))
		if class == nil || err != nil {
			return errors.New(p.String())
		}
		names := class.names(d)
		if i >= len(names) {
			return errors.New(p.String())
		}
		name = names[i]
	default:
		return errors.New(p.String())
	}
	where := class.Name + " " + cluster.Shortened(name)
	if class.Derived {
		where = class.Name
	}
	key, _, _ := strings.Cut(rest, "[")
	key, _, _ = strings.Cut(key, ".")
	if key == "timings" && class.Name == "cluster" {
		_, key, _ = strings.Cut(rest, ".")
	}
	attribute := "NAME"
	if a := class.Spelled(key); a != nil && key != "name" {
		attribute = a.Name
		where += ": " + a.Name
		if v := a.get(d, name); v != "" {
			where += "=" + cluster.Shortened(v)
		}
	}
	p.Path = where
	return At(attribute, errors.New(p.String()))
}

// withNames replaces the paths in a message, such as service_ips[1].address, by the objects' classes and names.
func withNames(d *cluster.Definition, message string) string {
	words := strings.Split(message, " ")
	for k, word := range words {
		list, rest, _ := strings.Cut(word, "[")
		index, rest, closed := strings.Cut(rest, "]")
		i, err := strconv.Atoi(index)
		if !closed || err != nil || list == "" {
			continue
		}
		if class := classOfList(list); class != nil && i >= 0 && i < len(class.names(d)) {
			punctuation := rest[len(strings.TrimRight(rest, ",;")):]
			words[k] = class.Name + " " + cluster.Shortened(class.names(d)[i]) + punctuation
			if k+1 < len(words) && words[k+1] == "("+class.names(d)[i]+")" {
				words[k+1] = ""
			}
		}
	}
	return strings.TrimSpace(strings.Join(words, " "))
}

func classOf(name string) *Class {
	for i := range classTable {
		if classTable[i].Name == name {
			return &classTable[i]
		}
	}
	return nil
}

func classOfList(list string) *Class {
	if list == "events" {
		return classOf("event_command")
	}
	for i := range classTable {
		if cluster.ListOf(classTable[i].Name) == list {
			return &classTable[i]
		}
	}
	return nil
}

// OfList returns the class of the objects under a top-level key of the cluster file, or nil if there is none.
func OfList(key string) *Class {
	if key == "settings" {
		return classOf("cluster")
	}
	return classOfList(key)
}

// Sample returns a definition with one object of the class, of which only this attribute is set. It shows how a typed
// word is stored. It is nil if the value is refused.
func (c *Class) Sample(a *Attribute, value string) *cluster.Definition {
	const name = "sample"
	d := &cluster.Definition{Name: name}
	if c.create != nil {
		c.create(d, name)
	}
	if a.set == nil || a.set(d, name, value) != nil {
		return nil
	}
	return d
}
