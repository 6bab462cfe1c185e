package volume

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// HeldByGlass says why a group is not started here although the log wants it: the repository volume shows that another
// node holds it by a break-glass start, of which the log knows nothing. Before the volume was read once it is waited
// for a moment.
func (vo *Volume) HeldByGlass(done <-chan struct{}, group string) string {
	if v := vo.Used(); v == nil || v.UUID == "" {
		return ""
	}
	select {
	case <-vo.disk.firstRead:
	case <-done:
	case <-time.After(2 * time.Second):
		vo.WasRead() // one that cannot be read is waited for once
	}
	vo.disk.mu.Lock()
	defer vo.disk.mu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(vo.disk.glass)) {
		if slices.Contains(vo.disk.glass[node], group) {
			return fmt.Sprintf("node %s holds group %s by a break-glass start, as the repository volume shows: there, "+
				"clmgr stop resource_group %s --break-glass; or, if that node is gone for good, clmgr replace repository", node, group, group)
		}
	}
	return ""
}

// WasRead ends the waiting for the volume's first read. Any goroutine.
func (vo *Volume) WasRead() { vo.disk.readOnce.Do(func() { close(vo.disk.firstRead) }) }

// SawGlass notes what the volume shows of the break-glass starts of a node. Of the disk's goroutine.
func (vo *Volume) SawGlass(node string, groups []string) {
	s := &vo.disk
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(groups) == 0 {
		delete(s.glass, node)
		return
	}
	s.glass[node] = groups
}
