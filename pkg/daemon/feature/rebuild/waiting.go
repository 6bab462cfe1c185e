package rebuild

import (
	"errors"
	"net"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

const (
	askedLimit     = 30 * time.Second // a rescue system that is silent for this long is gone
	maxWaiting     = 256
	waitingPerHost = 8
	sayWaiting     = 10 * time.Second // anyone can ask, so newcomers are logged at most this often
)

// A waitingRoom holds, on the leader, the rescue systems that have not been admitted yet.
type waitingRoom struct {
	mu     sync.Mutex
	places syncs.Room[string]
	byKey  map[string]waiting
	said   time.Time
}

// waiting is a rescue system that shows a code.
type waiting struct {
	node  string
	code  string // empty until an administrator asks for this node: it takes milliseconds, and anyone can connect
	asked time.Time
}

func newWaitingRoom() *waitingRoom {
	return &waitingRoom{places: syncs.Room[string]{Places: maxWaiting, PerAddress: waitingPerHost}, byKey: map[string]waiting{}}
}

// remember records the requester, and reports whether it is worth logging. It treats all names alike, so that an
// outsider cannot learn which nodes exist.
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
			w.code = rebuild.Code(k)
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

// hostOf returns a remote address without its port.
func hostOf(remote string) string {
	if host, _, err := net.SplitHostPort(remote); err == nil {
		return host
	}
	return remote
}
