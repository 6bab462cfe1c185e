package rebuild

import (
	"errors"
	"net"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/rebuild/protocol"
	"github.com/holdfast-ha/holdfast/pkg/crowd"
)

const (
	askedLimit     = 30 * time.Second // a rescue system that has not asked for so long is gone
	maxWaiting     = 256
	waitingPerHost = 8
	sayWaiting     = 10 * time.Second // anybody can ask, so the log hears of newcomers at most so often
)

// A waitingRoom has, on the leader, the rescue systems that nobody has admitted yet.
type waitingRoom struct {
	mu     sync.Mutex
	places crowd.Room[string]
	byKey  map[string]waiting
	said   time.Time
}

// waiting is a rescue system that shows a code.
type waiting struct {
	node  string
	code  string // empty until an administrator asks for this node: it takes milliseconds to compute, and anybody can knock
	asked time.Time
}

func newWaitingRoom() *waitingRoom {
	return &waitingRoom{places: crowd.Room[string]{Places: maxWaiting, PerAddress: waitingPerHost}, byKey: map[string]waiting{}}
}

// remember records who asks, and reports whether that is worth a line in the daemon's log. It treats all names
// alike, so that a stranger does not learn which nodes exist.
func (room *waitingRoom) remember(q question, now time.Time) (news bool) {
	room.mu.Lock()
	defer room.mu.Unlock()
	for key, w := range room.byKey {
		if now.Sub(w.asked) > askedLimit {
			delete(room.byKey, key)
			room.places.Leave(key)
		}
	}
	w, known := room.byKey[q.Rescue]
	if !known {
		w = waiting{node: q.Node}
		if key, full := room.places.Enter(q.From, q.Rescue); full {
			delete(room.byKey, key)
		}
		if news = now.Sub(room.said).Abs() >= sayWaiting; news {
			room.said = now
		}
	}
	w.asked = now
	room.byKey[q.Rescue] = w
	return news
}

// keyOf finds the rescue system that shows the code.
func (room *waitingRoom) keyOf(node, code string, now time.Time) (key string, err error) {
	room.mu.Lock()
	defer room.mu.Unlock()
	for k, w := range room.byKey {
		if w.node != node || now.Sub(w.asked) > askedLimit {
			continue
		}
		if w.code == "" {
			w.code = protocol.Code(k)
			room.byKey[k] = w
		}
		if w.code != code {
			continue
		}
		if key != "" {
			return "", errors.New("two rescue systems show this code: start the rescue system of node " + node + " again")
		}
		key = k
	}
	return key, nil
}

// hostOf is a remote address without its port.
func hostOf(remote string) string {
	if host, _, err := net.SplitHostPort(remote); err == nil {
		return host
	}
	return remote
}
