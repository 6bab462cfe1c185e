package ocf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// DefaultRoot is where OCF resource agents are installed.
const DefaultRoot = "/usr/lib/ocf"

// temporary is where agents keep their state (HA_RSCTMP). It is created on demand, because it is on a tmpfs and only the
// tmpfiles rule of resource-agents creates it at boot.
const temporary = "/run/resource-agents"

const metaLimit = 1 << 20 // bytes of an agent's meta-data

// AgentOptions configure the executor of OCF resource agents.
type AgentOptions struct {
	Runner *executor.Runner // required
	Root   string           // default DefaultRoot
	Logger *slog.Logger
}

// NewAgents returns the executor of applications that OCF resource agents run.
func NewAgents(o AgentOptions) *Applications {
	o.Root = cmp.Or(o.Root, DefaultRoot)
	return newApplications(executor.KindOCF, o.Runner, &installed{run: o.Runner, root: o.Root, known: map[string]described{}}, o.Logger)
}

// installed is the catalogue of the agents below a root directory.
type installed struct {
	run  *executor.Runner
	root string

	mu    sync.Mutex
	known map[string]described
}

// described caches an agent's meta-data with the size and time of its file.
type described struct {
	size     int64
	modified time.Time
	meta     *Meta
}

func (c *installed) find(ctx context.Context, r executor.Resource) (*agent, error) {
	name, err := cluster.ParseAgent(r.App.Agent)
	if err != nil {
		return nil, err
	}
	if name.Class != cluster.AgentOCF {
		return nil, fmt.Errorf("internal error: %s is not an OCF agent", name)
	}
	path := filepath.Join(c.root, "resource.d", name.Provider, name.Type)
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil, &executor.MissingError{Path: path,
			Err: fmt.Errorf("the agent %s is %w: %s is missing (the agents of heartbeat are in the package resource-agents)", name, errNotInstalled, path)}
	case err != nil:
		return nil, fmt.Errorf("read the agent %s: %w", name, err)
	}
	if err := executor.CheckScript(path); err != nil {
		return nil, fmt.Errorf("agent %s: %w", name, err)
	}
	meta, err := c.describe(ctx, r, name, path, info)
	if err != nil {
		return nil, err
	}
	return &agent{name: name, meta: meta, env: c.environment(),
		command: func(action string) (string, []string, bool) { return path, []string{action}, true }}, nil
}

func (c *installed) environment() []string {
	if err := os.Mkdir(temporary, 0o1755); err == nil {
		_ = os.Chmod(temporary, os.ModeSticky|0o755)
	}
	return []string{"OCF_ROOT=" + c.root, "HA_RSCTMP=" + temporary}
}

// describe asks an agent for its meta-data, once for each version of its file.
func (c *installed) describe(ctx context.Context, r executor.Resource, name cluster.AgentName, path string, info os.FileInfo) (*Meta, error) {
	c.mu.Lock()
	d, ok := c.known[path]
	c.mu.Unlock()
	if ok && d.size == info.Size() && d.modified.Equal(info.ModTime()) {
		return d.meta, nil
	}
	// A separate scope keeps this call from being cancelled or awaited as an action on the resource.
	o := c.run.Run(ctx, executor.Command{Scope: executor.Scope{Group: r.Group, Kind: "meta_data", Name: r.Name}, Op: "meta-data", Path: path, Args: []string{"meta-data"},
		Env:     append(c.environment(), MetaEnvironment(name)...),
		Timeout: metaTimeout, Unrecorded: true, OutputLimit: metaLimit})
	if o.Err != nil {
		return nil, fmt.Errorf("read the meta-data of agent %s: %w", name, explain("meta-data", o))
	}
	meta, err := ParseMeta(o.Output)
	if err != nil {
		return nil, fmt.Errorf("agent %s: %w", name, err)
	}
	c.mu.Lock()
	c.known[path] = described{info.Size(), info.ModTime(), meta}
	c.mu.Unlock()
	return meta, nil
}

// MetaEnvironment is what an agent needs besides OCF_ROOT to print its meta-data.
func MetaEnvironment(name cluster.AgentName) []string {
	return []string{"OCF_RA_VERSION_MAJOR=1", "OCF_RA_VERSION_MINOR=1", "OCF_RESOURCE_TYPE=" + name.Type,
		"OCF_RESOURCE_PROVIDER=" + name.Provider, "OCF_RESOURCE_INSTANCE=" + name.Type}
}

// Describe reads the meta-data of an installed agent.
func Describe(ctx context.Context, run *executor.Runner, root, agent string) (*Meta, error) {
	root = cmp.Or(root, DefaultRoot)
	c := &installed{run: run, root: root, known: map[string]described{}}
	a, err := c.find(ctx, executor.Resource{Kind: executor.KindOCF, Name: agent, App: &cluster.ApplicationController{Name: agent, Agent: agent}})
	if err != nil {
		return nil, err
	}
	return a.meta, nil
}

// PackagedUnit returns the unit under which distributions run what an agent runs, or "".
func PackagedUnit(agent string) string {
	return map[string]string{"nginx": "nginx", "apache": "apache2", "pgsql": "postgresql", "mysql": "mariadb", "redis": "redis-server"}[agent]
}

// OfCloud reports whether an agent's name is that of a cloud's. Such an agent may ask a metadata address whatever its
// action, so only a user's own request runs it, and no test does.
func OfCloud(agent string) bool {
	return slices.ContainsFunc([]string{"aliyun", "aws", "azure", "gcp", "ibm", "openstack", "powervs"},
		func(cloud string) bool { return strings.HasPrefix(agent, cloud) })
}
