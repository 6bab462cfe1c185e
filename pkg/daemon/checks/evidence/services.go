package evidence

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// servicesEvery is how often the service manager is asked, which costs a process.
const servicesEvery = 30 * time.Second

// askServices finds the units of the groups' processes, and their state.
func (e *Evidence) askServices(ctx context.Context, held map[string]*holding) {
	finder, ok := e.needs.Executors[executor.KindSystemd].(executor.ServiceFinder)
	// A known fault is asked about in each round, so that its warning ends with the repair.
	if !ok || time.Since(e.holder.servicesAsked) < servicesEvery && !e.holder.serviceFaults {
		return
	}
	var pids []int
	for _, h := range held {
		if h.uses == nil {
			continue
		}
		for i := range h.uses.Applications {
			if pid := h.uses.Applications[i].Running.Oldest; pid != 0 && !slices.Contains(pids, pid) {
				pids = append(pids, pid)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, holderEvery)
	defer cancel()
	e.holder.servicesAsked, e.holder.serviceFaults = time.Now(), false
	if found, err := finder.ServicesOf(ctx, pids); err == nil { // the monitors report a systemd that does not answer
		e.holder.services = found
	}
}

// serviceFaults returns what will keep the group's units from coming up again.
func (e *Evidence) serviceFaults(h *holding) (found []finding) {
	for i := range h.uses.Applications {
		a := &h.uses.Applications[i]
		s := e.holder.services[a.Running.Oldest]
		if s.ReloadFailed {
			found = append(found, finding{kind: problem.ReloadFailed, subject: s.Name, fault: "could not be reloaded", patience: Tolerated})
		}
		// The process of a condition may be an application that the cluster starts.
		if s.NotAtBoot && len(a.Standing) > 0 && !a.Inferred && !e.startsUnit(s.Name) {
			found = append(found, finding{kind: problem.NotStartedAtBoot, subject: s.Name, fault: "is not enabled", patience: likelyAfter})
		}
	}
	now := time.Now()
	e.holder.serviceFaults = e.holder.serviceFaults || slices.ContainsFunc(found, func(x finding) bool {
		return !x.waived(e.View().Definition, e.Name(), now)
	})
	return found
}

func (e *Evidence) startsUnit(name string) bool {
	for _, a := range e.View().Definition.ApplicationControllers {
		if a.Agent == "systemd:"+name || a.Agent+".service" == "systemd:"+name {
			return true
		}
	}
	return false
}

// unsavedBinding finds a condition's process that binds a service address, which this node allows only until its next boot.
func (s *sight) unsavedBinding(addresses []netip.Addr, ports []Port) []finding {
	i := slices.IndexFunc(ports, func(p Port) bool { return p.Standing && slices.Contains(addresses, p.At.Addr()) })
	if i < 0 {
		return nil
	}
	parameter := "net.ipv4.ip_nonlocal_bind"
	if ports[i].At.Addr().Is6() {
		parameter = "net.ipv6.ip_nonlocal_bind"
	}
	if !see(s, drift.Unsaved, parameter) {
		return nil
	}
	return []finding{{kind: problem.NotSetAtBoot, subject: parameter, patience: likelyAfter,
		fault: "lets a process listen at " + ports[i].At.String() + " without that address, but no file in /etc/sysctl.d sets it"}}
}
