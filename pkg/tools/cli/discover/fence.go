package discover

import (
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
)

// notAgents are programs whose names look like those of fence agents. They are never run: some are daemons, and
// fence_kdump_send tells the cluster that this node has crashed.
var notAgents = strings.Fields(`fence_ack_manual fence_check fence_kdump_send fence_legacy fence_na fence_node
	fence_nss_wrapper fence_pcmk fence_sanlockd fence_tool fence_virtd fence_vmware_helper fence_watchdog
	fence_scsi_check fence_scsi_check_hardreboot fence_mpath_check fence_mpath_check_hardreboot`)

// FenceAgents lists the paths of the fence agents. It runs nothing.
func (m Machine) FenceAgents() []string {
	var out []string
	for _, dir := range m.FenceDirs {
		files, _ := filepath.Glob(filepath.Join(dir, "fence_*")) // the pattern is valid
		out = append(out, slices.DeleteFunc(files, func(path string) bool { return !isFenceAgent(path) })...)
	}
	return out
}

func isFenceAgent(path string) bool {
	return isProgram(path) && !slices.Contains(notAgents, filepath.Base(path))
}

// ListFenceAgents gives the path and the summary of each fence agent. Most are Python programs that start slowly, so
// only those without a manual page are run.
func (m Machine) ListFenceAgents(ctx context.Context) []Description {
	return inParallel(m.FenceAgents(), func(path string) Description {
		if summary := m.manualSummary(filepath.Base(path), "8"); summary != "" {
			return Description{Agent: path, Summary: summary}
		}
		return describeFenceAgent(ctx, path)
	})
}

var nameSection = regexp.MustCompile(`(?m)^\.SH "?NAME"?\n.*? \\?- (.*)$`)

// manualSummary returns the line under NAME of a manual page, or "".
func (m Machine) manualSummary(name, section string) string {
	path := filepath.Join(m.ManDir, "man"+section, name+"."+section)
	page, err := os.ReadFile(path)
	if err != nil {
		page = readGzip(path + ".gz")
	}
	if found := nameSection.FindSubmatch(page); found != nil {
		return oneLine(strings.ReplaceAll(string(found[1]), `\-`, "-"))
	}
	return ""
}

// readGzip returns as much of a compressed file as can be read.
func readGzip(path string) []byte {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	r, err := gzip.NewReader(f)
	if err != nil {
		return nil
	}
	text, _ := io.ReadAll(io.LimitReader(r, metadataLimit))
	return text
}

// DescribeFenceAgent describes the agent of a path, or of a name with or without "fence_".
func (m Machine) DescribeFenceAgent(ctx context.Context, word string) (Description, error) {
	if namesFenceAgent(word) {
		return describeFenceAgent(ctx, word), nil
	}
	all := m.FenceAgents()
	for _, path := range all {
		if filepath.Base(path) == "fence_"+strings.TrimPrefix(strings.ToLower(word), "fence_") {
			return describeFenceAgent(ctx, path), nil
		}
	}
	return Description{}, notInstalled("fence_agent", word, all, "fence-agents")
}

func namesFenceAgent(path string) bool {
	return filepath.IsAbs(path) && strings.HasPrefix(filepath.Base(path), "fence") && isFenceAgent(path)
}

// FenceMetadata returns an agent's metadata. It is empty if this machine has no such agent, or the agent fails.
func FenceMetadata(ctx context.Context, path string) *fenceagent.Metadata {
	if namesFenceAgent(path) {
		if meta, err := askFenceAgent(ctx, path); err == nil {
			return meta
		}
	}
	return &fenceagent.Metadata{}
}

func askFenceAgent(ctx context.Context, path string) (*fenceagent.Metadata, error) {
	text, err := askAgent(ctx, path, "action=metadata\n", nil) // as the daemon asks
	if err != nil {
		return nil, err
	}
	return fenceagent.ParseMetadata(text)
}

func describeFenceAgent(ctx context.Context, path string) Description {
	d := Description{Agent: path, Usable: true, Parameters: []Parameter{}}
	meta, err := askFenceAgent(ctx, path)
	if err != nil {
		d.refuse(err.Error())
		return d
	}
	d.Summary, d.Details = oneLine(meta.ShortDesc), oneLine(meta.LongDesc)
	for _, p := range meta.Settable() {
		d.Parameters = append(d.Parameters, Parameter{Name: p.Name, Required: p.Required && p.Default == "",
			Type: p.Type, Default: p.Default, Values: p.Values, Description: oneLine(p.ShortDesc)})
	}
	d.Example = deviceExample(path, meta, d.Parameters)
	if d.Notes, err = meta.Limits(path); err != nil {
		d.refuse(err.Error())
	}
	return d
}

// deviceExample returns the command that defines a device for the agent. Words in capitals stand for the user's values.
func deviceExample(path string, meta *fenceagent.Metadata, parameters []Parameter) string {
	command := fmt.Sprintf("clmgr add fence_device %s1 AGENT=%s", strings.TrimPrefix(filepath.Base(path), "fence_"), quoted(path))
	// Agents call these optional because there are other ways to give them, but they need one of the ways.
	usual := []string{"ip", "username", "password_script", "devices", "key"}
	var pairs []string
	for _, p := range parameters {
		if p.Required || p.Default == "" && slices.Contains(usual, p.Name) {
			pairs = append(pairs, p.Name+":"+placeholder(p))
		}
	}
	ownKey := meta.Storage && slices.Contains(pairs, "key:KEY")
	switch {
	case meta.Role() != fenceagent.Switch:
		command += " NODES=node1,node2 LEVELS=1"
	case meta.TakesPlug() && !ownKey:
		command += " NODES=node1,node2 PLUGS=node1:PLUG1,node2:PLUG2"
	default:
		command += " NODES=node1"
	}
	if meta.Storage {
		command += " STORAGE=yes"
	}
	if len(pairs) > 0 {
		command += " PARAMS=" + strings.Join(pairs, ",")
	}
	return command
}
