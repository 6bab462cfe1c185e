package repodisk

import (
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// contact records this node's last successful accesses to one volume. It is safe for concurrent use.
type contact struct {
	mu          sync.Mutex
	uuid        string
	read, wrote lease.Instant // 0 if never
}

// opened starts the record anew if the volume is another one.
func (c *contact) opened(uuid string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.uuid != uuid {
		c.uuid, c.read, c.wrote = uuid, 0, 0
	}
}

func (c *contact) didRead(at lease.Instant) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.read = at
}

func (c *contact) didWrite(at lease.Instant) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.wrote = at
}

// LastAccess returns how long ago this node read the heartbeats on the volume in use, and wrote its own. ok is false
// until this daemon has done both. It is safe for concurrent use.
func (vo *Volume) LastAccess() (read, wrote time.Duration, ok bool) {
	used, c := vo.Used(), &vo.disk.contact
	c.mu.Lock()
	defer c.mu.Unlock()
	if used == nil || used.UUID != c.uuid || c.read == 0 || c.wrote == 0 {
		return 0, 0, false
	}
	now := vo.Now()
	return now.Sub(c.read), now.Sub(c.wrote), true
}
