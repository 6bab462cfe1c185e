package evidence

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// environment is the service manager's last answer. All groups share it, because each question costs a process.
type environment struct {
	mu     sync.Mutex
	asked  time.Time
	values map[string]string
	err    error
}

// variables asks again sooner if fresh is set, so that an old answer is not taken for a lasting difference.
func (e *Evidence) variables(ctx context.Context, fresh bool) (map[string]string, error) {
	manager, ok := e.needs.Executors[executor.KindSystemd].(executor.Environment)
	if !ok {
		return nil, nil
	}
	x := &e.environment
	x.mu.Lock()
	defer x.mu.Unlock()
	if age := time.Since(x.asked); age > servicesEvery || fresh && age > 2*compareSoon {
		x.values, x.err = manager.Environment(ctx)
		x.asked = time.Now()
	}
	return x.values, x.err
}

// usedVariables returns those that the group's units use.
func (s *sight) usedVariables(g *drift.Group, fresh bool) (map[string]string, error) {
	var names []string
	for i := range g.Applications {
		if a := &g.Applications[i]; !a.OwnFiles {
			names = append(names, a.Variables...)
		}
	}
	return s.valuesOf(names, fresh)
}

func (s *sight) valuesOf(names []string, fresh bool) (map[string]string, error) {
	if len(names) == 0 {
		return nil, nil
	}
	values, err := s.variables(s.ctx, fresh)
	if err != nil {
		return nil, err
	}
	used := map[string]string{}
	for _, name := range names {
		used[name] = values[name]
	}
	return used, nil
}
