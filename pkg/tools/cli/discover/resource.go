package discover

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/ocf"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// Agents lists the values that AGENT= of an application can have here. It runs nothing.
func (m Machine) Agents() []string {
	var out []string
	files, _ := filepath.Glob(filepath.Join(m.OCFRoot, "resource.d", "*", "[^.]*")) // the pattern is valid
	for _, path := range files {
		if isProgram(path) {
			out = append(out, "ocf:"+filepath.Base(filepath.Dir(path))+":"+filepath.Base(path))
		}
	}
	files, _ = filepath.Glob(filepath.Join(m.TypeDir, "*", ocf.Manifest))
	for _, path := range files {
		out = append(out, "user:"+filepath.Base(filepath.Dir(path)))
	}
	for _, unit := range m.services() {
		out = append(out, "systemd:"+strings.TrimSuffix(unit, ".service"))
	}
	return slices.DeleteFunc(out, func(name string) bool {
		_, err := cluster.ParseAgent(name)
		return err != nil
	})
}

func isProgram(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
}

// ListAgents summarises all agents. Most OCF agents have their metadata in their text, so few need to be run.
func (m Machine) ListAgents(ctx context.Context) []Description {
	return inParallel(m.Agents(), func(agent string) Description { return m.describe(ctx, agent, true) })
}

// DescribeAgent describes the agent of a full name such as ocf:heartbeat:pgsql, or of a short one such as pgsql.
func (m Machine) DescribeAgent(ctx context.Context, word string) (Description, error) {
	all := m.Agents()
	found := matching(all, word)
	// The list leaves out aliases of units, instances that nothing refers to, and units other than services.
	unit, err := cluster.ParseAgent("systemd:" + strings.TrimPrefix(word, "systemd:"))
	if len(found) == 0 && err == nil && m.unitFile(unit.Type) != "" {
		found = []string{strings.TrimSuffix(unit.String(), ".service")}
	}
	isOCF := func(name string) bool { return strings.HasPrefix(name, "ocf:") }
	switch {
	case len(found) == 0 && strings.HasPrefix(word, "src:"):
		return Description{}, exit.Fail(exit.Incorrect, "subsystems of AIX have no description; lssrc -a lists them")
	case len(found) == 0:
		return Description{}, notInstalled("agent", word, all, "resource-agents")
	case len(found) > 1 && isOCF(found[1]):
		return Description{}, exit.Fail(exit.Incorrect, "%q is ambiguous; use one of: %s", word, strings.Join(found, ", "))
	}
	d := m.describe(ctx, found[0], false)
	for _, other := range found[1:] {
		d.Notes = append(d.Notes, "there is also "+other+"; see: clmgr describe agent "+other)
	}
	return d, nil
}

// matching finds the agents whose name ends in the word. It ignores case unless a case-sensitive match exists.
func matching(agents []string, word string) []string {
	var exact, folded []string
	word = ":" + strings.TrimSuffix(word, ".service")
	for _, name := range agents {
		if strings.HasSuffix(":"+name, word) {
			exact = append(exact, name)
		} else if strings.HasSuffix(strings.ToLower(":"+name), strings.ToLower(word)) {
			folded = append(folded, name)
		}
	}
	if len(exact) > 0 {
		return exact
	}
	return folded
}

// shortName is the last part of an agent's name or path.
func shortName(agent string) string { return agent[strings.LastIndexAny(agent, ":/")+1:] }

func notInstalled(class, word string, all []string, pkg string) error {
	var short []string
	for _, name := range all {
		short = append(short, strings.TrimPrefix(shortName(name), "fence_"))
	}
	return exit.Fail(exit.NotFound, "this machine has no %s %q%s\nclmgr query %s lists those that are installed; most come with the package %s",
		class, word, cluster.DidYouMean(strings.TrimPrefix(shortName(word), "fence_"), short), class, pkg)
}

// describe describes an installed agent. With quick, the defaults of its parameters may be wrong.
func (m Machine) describe(ctx context.Context, agent string, quick bool) Description {
	d := Description{Agent: agent, Usable: true, Parameters: []Parameter{}}
	name, err := cluster.ParseAgent(agent)
	var meta *ocf.Meta
	var script []byte
	switch {
	case err != nil:
	case name.Class == cluster.AgentSystemd:
		m.describeUnit(&d, name.Type)
		return d
	case name.Class == cluster.AgentUser:
		meta, err = ocf.DescribeType(ctx, ocf.TypeOptions{Dir: m.TypeDir, Decode: config.DecodeResourceType}, agent)
	default:
		meta, script, err = m.readOCF(ctx, name, quick)
	}
	if err != nil {
		d.refuse(err.Error())
		return d
	}
	d.Summary, d.Details = meta.Short, meta.Long
	for _, p := range meta.Parameters {
		d.Parameters = append(d.Parameters, Parameter{Name: p.Name, Required: p.Required && p.Default == "",
			Type: cmp.Or(p.Type, "string"), Default: p.Default, Description: cmp.Or(p.Long, p.Short)})
	}
	for _, action := range []string{"start", "stop", "monitor"} {
		if limit := meta.Timeout(action, 0); limit > 0 {
			d.TimeLimits = append(d.TimeLimits, TimeLimit{action, limit.Seconds()})
		}
	}
	d.Example = groupExample(agent, d.Parameters)
	if d.Notes, err = ocf.Limits(name, meta, script); err != nil {
		d.refuse(err.Error())
	}
	if own := builtIn[agent]; own != "" {
		d.Notes = append(d.Notes, "Holdfast does this without an agent; prefer: clmgr add resource_group NAME "+own)
	}
	return d
}

// builtIn maps common agents to the attributes that replace them.
var builtIn = map[string]string{
	"ocf:heartbeat:IPaddr":       "ADDRESS=address",
	"ocf:heartbeat:IPaddr2":      "ADDRESS=address",
	"ocf:heartbeat:Filesystem":   "DEVICE=disk MOUNT_POINT=path",
	"ocf:heartbeat:LVM":          "VOLUME_GROUP=name DEVICE=disk MOUNT_POINT=path",
	"ocf:heartbeat:LVM-activate": "VOLUME_GROUP=name DEVICE=disk MOUNT_POINT=path",
	"ocf:heartbeat:exportfs":     "EXPORT=path CLIENTS=network",
}

func (m Machine) readOCF(ctx context.Context, name cluster.AgentName, quick bool) (*ocf.Meta, []byte, error) {
	path := filepath.Join(m.OCFRoot, "resource.d", name.Provider, name.Type)
	if err := executor.CheckScript(path); err != nil {
		return nil, nil, err
	}
	script, err := os.ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	if quick {
		meta, err := ocf.ParseMeta(string(script))
		if err == nil && meta.Has("start") && meta.Short != "" && !strings.ContainsAny(meta.Short, "$%{`\\") {
			return meta, script, nil
		}
		if ocf.OfCloud(name.Type) {
			summary := m.manualSummary("ocf_"+name.Provider+"_"+name.Type, "7")
			return &ocf.Meta{Short: summary, Actions: []ocf.Action{{Name: "start"}, {Name: "stop"}, {Name: "monitor"}}}, script, nil
		}
	}
	text, err := askAgent(ctx, path, "", append(ocf.MetaEnvironment(name), "OCF_ROOT="+m.OCFRoot), "meta-data")
	if err != nil {
		return nil, nil, err
	}
	meta, err := ocf.ParseMeta(text)
	return meta, script, err
}

var notInName = regexp.MustCompile(`^[^a-z]+|[^a-z0-9]+`)

// groupExample returns the command that creates a group for the agent. Words in capitals stand for the user's values.
func groupExample(agent string, parameters []Parameter) string {
	base, _, _ := strings.Cut(strings.ToLower(shortName(agent)), "@")
	group := cmp.Or(strings.Trim(notInName.ReplaceAllString(base[:min(len(base), 40)], "_"), "_"), "app")
	var pairs []string
	for _, p := range parameters {
		if p.Required {
			pairs = append(pairs, p.Name+":"+placeholder(p))
		}
	}
	command := fmt.Sprintf("clmgr add resource_group %s_rg AGENT=%s", group, quoted(agent))
	if len(pairs) > 0 {
		command += " PARAMS=" + quoted(strings.Join(pairs, " "))
	}
	return command
}

func placeholder(p Parameter) string {
	if p.Type == "boolean" {
		return "1"
	}
	forms := map[string]string{"ip": "ADDRESS", "password_script": "/PATH/OF/SCRIPT", "devices": "/dev/DISK"}
	return cmp.Or(forms[p.Name], strings.ToUpper(p.Name))
}

func quoted(word string) string {
	if strings.ContainsAny(word, ` \`) {
		return "'" + word + "'"
	}
	return word
}
