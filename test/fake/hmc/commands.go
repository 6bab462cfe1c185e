package hmc

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// substituted matches a command substitution in backquotes, which the console's shell runs inside another command.
var substituted = regexp.MustCompile("`([^`]*)`")

// run runs one command line, and returns its combined output.
func (c *Console) run(line string) (out string, status int) {
	c.mu.Lock()
	c.commands = append(c.commands, line)
	c.mu.Unlock()
	line = substituted.ReplaceAllStringFunc(line, func(s string) string {
		out, _ := c.command(strings.Trim(s, "`"))
		return strings.TrimSpace(out)
	})
	return c.command(line)
}

func (c *Console) command(line string) (string, int) {
	words, err := cluster.SplitCommand(line)
	if err != nil || len(words) == 0 {
		return fmt.Sprintf("-hmcbash: %v\n", err), 2
	}
	o := options(words[1:])
	if words[0] != "lssyscfg" && words[0] != "chsysstate" && words[0] != "lscomgmt" {
		return "-hmcbash: " + words[0] + ": command not found\n", 127
	}
	if o["-m"] != c.System {
		return fmt.Sprintf("The managed system %s was not found. Please check your entry and retry the command.\n", o["-m"]), 1
	}
	switch {
	case words[0] == "lscomgmt": // no second console manages this system
		return "is_comanaged=0\n", 0
	case words[0] == "lssyscfg" && o["-r"] == "sys" && o["-F"] == "state":
		c.mu.Lock()
		defer c.mu.Unlock()
		return cmp.Or(c.server, Operating) + "\n", 0
	case o["-r"] != "lpar":
		return "The value entered for the -r parameter is not valid.\n", 1
	case words[0] == "lssyscfg":
		return c.list(o)
	}
	return c.change(o)
}

// options parses a command's arguments. A single-dash option takes the next word as its value, and so does --filter.
func options(words []string) map[string]string {
	o := map[string]string{}
	for i := 0; i < len(words); i++ {
		w := words[i]
		if (!strings.HasPrefix(w, "--") || w == "--filter") && i+1 < len(words) {
			i++
			o[w] = words[i]
			continue
		}
		o[w] = ""
	}
	return o
}

func (c *Console) list(o map[string]string) (string, int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	names := slices.Sorted(maps.Keys(c.partitions))
	if f, ok := o["--filter"]; ok {
		name, _ := strings.CutPrefix(f, "lpar_names=")
		if c.partitions[name] == "" {
			return notFound(name)
		}
		names = []string{name}
	}
	var b strings.Builder
	for i, n := range names {
		values := map[string]string{"name": n, "lpar_id": fmt.Sprint(i + 1), "lpar_env": "aixlinux", "state": c.partitions[n], "curr_profile": "normal"}
		fields, given := o["-F"]
		if !given {
			fmt.Fprintf(&b, "name=%s,lpar_id=%s,lpar_env=aixlinux,state=%s,resource_config=1,os_version=AIX 7.3,curr_profile=normal,work_group_id=none\n",
				n, values["lpar_id"], values["state"])
			continue
		}
		separator := ","
		if strings.Contains(fields, ":") {
			separator = ":"
		}
		var row []string
		for f := range strings.SplitSeq(fields, separator) {
			row = append(row, values[f])
		}
		b.WriteString(strings.Join(row, separator) + "\n")
	}
	return b.String(), 0
}

func notFound(name string) (string, int) {
	return "HSCL8012 The partition named " + name + " was not found. Please check your entry and retry the command.\n", 1
}

// change switches a partition on or off. Only a running partition can be switched off.
func (c *Console) change(o map[string]string) (string, int) {
	name := o["-n"]
	state := c.State(name)
	_, immediately := o["--immed"]
	switch {
	case state == "":
		return notFound(name)
	case o["-o"] == "on" && state == NotActivated:
		if err := c.turn(name, true); err != nil {
			return err.Error() + "\n", 1
		}
		c.Set(name, Running)
	case o["-o"] == "shutdown" && immediately && slices.Contains([]string{Running, Starting, OpenFirmware, Error}, state):
		if err := c.turn(name, false); err != nil {
			return err.Error() + "\n", 1
		}
		c.Set(name, ShuttingDown)
		c.work.Go(func() {
			<-time.After(c.Delay)
			c.Set(name, NotActivated)
		})
	default:
		return fmt.Sprintf("The operation cannot be done while the partition %s is in the state %s.\n", name, state), 1
	}
	return "", 0
}

func (c *Console) turn(name string, on bool) error {
	if c.Switch == nil {
		return nil
	}
	return c.Switch(name, on)
}
