package define

import (
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
)

// PORT= and URL= are the short form of NAME_port and NAME_url. These are monitors if the group has an application,
// which can be restarted, and otherwise conditions.

// endpointWords are also the types of the monitors and, in lower case, the ends of the names.
var endpointWords = []string{"PORT", "URL"}

// maxPorts bounds the objects that one PORT= makes.
const maxPorts = 16

// endpointValues returns one value for each object that a word makes, and none for "none".
func endpointValues(word, value string) ([]string, error) {
	refuse := func(why any) ([]string, error) {
		return nil, exit.Fail(exit.Incorrect, "%s=%s: %v", word,
			console.Printable(cluster.Shortened(endpoint.Masked(value))), why)
	}
	if value == "" || strings.EqualFold(value, "none") {
		return nil, nil
	}
	if word == "URL" {
		if _, err := endpoint.ParseURL(value); err != nil {
			return refuse(err.Error() + ", for example URL=" + endpoint.ExampleURL)
		}
		return []string{value}, nil
	}
	list := cluster.SplitList(value)
	if len(list) == 0 || len(list) > maxPorts {
		return refuse("use 1 to " + strconv.Itoa(maxPorts) + " ports, for example PORT=80,443")
	}
	for i, port := range list {
		if _, _, err := endpoint.ParsePort(port); err != nil {
			return refuse(err)
		}
		if slices.Contains(list[:i], port) {
			return refuse(port + " is named twice")
		}
	}
	return list, nil
}

// askedApplication returns the application that PORT and URL watch, or "" if the group has none.
func (v *service) askedApplication(d *cluster.Definition) (string, error) {
	apps := slices.DeleteFunc(slices.Clone(d.Group(v.group).Applications), func(name string) bool {
		a := d.ApplicationController(name)
		return a == nil || a.Agent == cluster.AgentNFSState
	})
	switch {
	case len(apps) == 0:
		return "", nil
	case len(apps) == 1:
		return apps[0], nil
	case slices.Contains(apps, v.name("app", 0)):
		return v.name("app", 0), nil
	}
	return "", exit.Fail(exit.Incorrect, "group %s has the applications %s, so name the one to restart. For example: "+
		"clmgr add application_monitor %s TYPE=Port PORT=80 APPLICATIONS=%s",
		v.group, console.Join(apps), v.name("port", 0), apps[0])
}

// An asker is the list that holds a group's ports and URLs: an application's monitors, or the group's conditions.
type asker struct {
	class string
	// list is a function, because each change replaces the contents of the definition.
	list func() *[]string
}

func (v *service) asker(d *cluster.Definition) (asker, error) {
	app, err := v.askedApplication(d)
	if app == "" {
		return asker{"condition", func() *[]string { return &d.Group(v.group).Conditions }}, err
	}
	return asker{"application_monitor", func() *[]string { return &d.ApplicationController(app).Monitors }}, nil
}

// setEndpoints makes the group's own ports and URL those of the command. One that the group has already keeps its
// other attributes.
func (v *service) setEndpoints(d *cluster.Definition) error {
	for _, word := range endpointWords {
		if v.words[word] == "" {
			continue
		}
		values, err := endpointValues(word, v.words[word])
		if err != nil {
			return err
		}
		a, err := v.asker(d)
		if err != nil {
			return err
		}
		for i := range maxPorts {
			value := ""
			if i < len(values) {
				value = values[i]
			}
			if err := v.setEndpoint(d, a, v.name(strings.ToLower(word), i), word, value); err != nil {
				return err
			}
		}
	}
	return nil
}

// setEndpoint adds or changes one object, or deletes it if the value is empty.
func (v *service) setEndpoint(d *cluster.Definition, a asker, name, word, value string) error {
	class, has := grammar.ClassNamed(a.class), slices.Contains(*a.list(), name)
	switch users := d.Users(a.class, name); {
	case !has && value == "":
		return nil
	case has && len(users) > 1:
		return exit.Fail(exit.Failed, "%s: the %s %s is shared by %s. To change it for all of them, run: clmgr modify %s %s",
			word, a.class, name, console.Join(users), a.class, name)
	case has && !endpointOf(d, a.class, name).Given():
		return exit.Fail(exit.Failed, "%s: the %s %s checks something else. Rename it first: clmgr modify %s %s NAME=%s_old",
			word, a.class, name, a.class, name, name)
	case has && value == "":
		*a.list() = slices.DeleteFunc(*a.list(), func(n string) bool { return n == name })
		return class.Delete(d, name, false)
	case has && word == "PORT": // the value names its host, or has none
		if err := class.Modify(d, name, []attribute.Assignment{{Attribute: "HOST"}}); err != nil {
			return err
		}
		fallthrough
	case has:
		return class.Modify(d, name, assignments(word, value))
	}
	pairs := []string{word, value}
	if a.class == "application_monitor" {
		pairs = append(pairs, "TYPE", word, "FAILUREACTION", "fallover")
	}
	if err := v.create(d, a.class, name, pairs...); err != nil {
		return err
	}
	*a.list() = append(*a.list(), name)
	return nil
}

func endpointOf(d *cluster.Definition, class, name string) endpoint.Endpoint {
	if c := d.Condition(name); class == "condition" && c != nil {
		return c.Endpoint()
	}
	if m := d.ApplicationMonitor(name); class == "application_monitor" && m != nil {
		return m.Endpoint()
	}
	return endpoint.Endpoint{}
}

// describeEndpoints calls line for each object that the command's PORT and URL stand for.
func (v *service) describeEndpoints(d *cluster.Definition, line func(class, text string)) {
	a, _ := v.asker(d) // with an error, nothing was set
	for _, word := range endpointWords {
		values, _ := endpointValues(word, v.words[word]) // they have been set, so they are valid
		for i := range values {
			name := v.name(strings.ToLower(word), i)
			e := endpointOf(d, a.class, name).String()
			if a.class == "condition" {
				line(a.class, name+": needs a node where "+e+" answers")
			} else {
				line(a.class, name+": restarts the application unless "+e+" answers")
			}
		}
	}
}
