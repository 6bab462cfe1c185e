package repodisk

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// HeldByGlass returns why a group must not start here although the log wants it: the repository volume shows that
// another node holds it through a break-glass start, which the log does not know about. If the volume has not been read
// yet, it waits briefly for that.
func (vo *Volume) HeldByGlass(done <-chan struct{}, group string) string {
	if v := vo.Used(); v == nil || v.UUID == "" {
		return ""
	}
	select {
	case <-vo.disk.firstRead:
	case <-done:
	case <-time.After(2 * time.Second):
		vo.WasRead() // wait only once for an unreadable volume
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

// WasRead ends the wait for the volume's first read. It is safe for concurrent use.
func (vo *Volume) WasRead() { vo.disk.readOnce.Do(func() { close(vo.disk.firstRead) }) }

// SawGlass records a node's break-glass starts as the volume shows them. Call it only from the disk goroutine.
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
