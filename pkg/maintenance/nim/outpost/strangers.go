package outpost

import (
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

const (
	maxStrangers        = 128
	strangersPerAddress = 16
	refusalsPerMinute   = 10 // how many are logged
)

// strangers tracks the connections that have not presented a key or a token yet. Anybody can open them, so they must
// neither keep peers out nor fill the master's log.
type strangers struct {
	mu       sync.Mutex
	places   syncs.Room[net.Conn]
	minute   time.Time // when the count of refusals began
	refusals int
}

func newStrangers() *strangers {
	return &strangers{places: syncs.Room[net.Conn]{Places: maxStrangers, PerAddress: strangersPerAddress}}
}

func (s *strangers) enter(c net.Conn) {
	host, _, _ := net.SplitHostPort(c.RemoteAddr().String())
	s.mu.Lock()
	defer s.mu.Unlock()
	if displaced, full := s.places.Enter(host, c); full {
		displaced.Close()
	}
}

func (s *strangers) leave(c net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.places.Leave(c)
}

// refused logs why a stranger was not admitted, subject to a rate limit.
func (s *strangers) refused(log *slog.Logger, why error) {
	s.mu.Lock()
	if time.Since(s.minute) >= time.Minute {
		s.minute, s.refusals = time.Now(), 0
	}
	s.refusals++
	n := s.refusals
	s.mu.Unlock()
	switch {
	case n < refusalsPerMinute:
		log.Warn("not admitted", "reason", why)
	case n == refusalsPerMinute:
		log.Warn("not admitted; more refusals in this minute are not logged", "reason", why)
	}
}
