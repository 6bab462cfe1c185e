package monitor

import (
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A Memory carries knowledge of one application from one watch to the next. A watch is replaced when the definition
// changes or a suspension ends. The zero value is empty. It is safe for concurrent use.
type Memory struct {
	mu         sync.Mutex
	started    time.Time       // last start of the application; zero if unknown
	hadProcess bool            // it has had a process of its own since
	well       map[string]bool // monitors that have found it healthy since
	blind      map[string]bool // monitors that have since been unable to tell
	monitors   []cluster.ApplicationMonitor
	expected   bool            // monitors has been set
	untried    map[string]bool // monitors added or changed while it ran that have not yet found it healthy
	unwatched  time.Time       // since when it may have been started unseen; zero if it was watched throughout
	restarted  time.Time       // last restart after a failure
	failed     time.Time       // when the first question of the newest failure was asked
	remarks    Remarks
	life       life
}

// A life is what was seen of the application's processes since its start, without a gap in the watch.
type life struct {
	ours bool // the cluster has made that start
	last int  // the last process, if it was seen to end and was more than the start script
}

func (m *Memory) lifeSeen() life {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.life
}

func (m *Memory) noteLife(edit func(*life)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	edit(&m.life)
}

// Remarks are what is odd about an application, although it has not failed.
type Remarks struct {
	// PassingAlone names a monitor that passes although the application's last own process has ended.
	PassingAlone string
	// Twins lists the processes of a second instance.
	Twins string
	// Untried names a new or changed monitor that fails, and has never passed. UntriedSays is its failure.
	Untried, UntriedSays string
}

// Remarks returns the current remarks.
func (m *Memory) Remarks() Remarks {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.remarks
}

func (m *Memory) remark(edit func(*Remarks)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	edit(&m.remarks)
}

// LookAway notes that the application may be started from now on without a watch seeing it.
func (m *Memory) LookAway() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.life = life{}
	if m.unwatched.IsZero() {
		m.unwatched = time.Now()
	}
}

func (m *Memory) unwatchedSince() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.unwatched
}

func (m *Memory) noteWatched(starting bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.unwatched = (time.Time{}); starting {
		m.started, m.well, m.blind = time.Now(), nil, nil
	}
}

func (m *Memory) noteRestart() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.restarted = time.Now()
}

func (m *Memory) noteFailure(asked time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failed = asked
}

func (m *Memory) failedAt() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.failed
}

func (m *Memory) expectsTwins() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.remarks.Twins != "" || time.Since(m.restarted) < twinsExpectedFor
}

func (m *Memory) sawWell(monitor string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.well[monitor]
}

// Expect sets the monitors that watch the application from now on. If it is believed healthy, a new or changed monitor
// restarts nothing until its first success, because until then a mistake in the monitor is likelier than an application
// failure.
func (m *Memory) Expect(monitors []cluster.ApplicationMonitor, thoughtWell bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	untried := map[string]bool{}
	for _, x := range monitors {
		known := slices.ContainsFunc(m.monitors, func(o cluster.ApplicationMonitor) bool { return reflect.DeepEqual(x, o) })
		untried[x.Name] = m.untried[x.Name] || m.expected && thoughtWell && !known
	}
	m.monitors, m.expected, m.untried = monitors, true, untried
}

// noteStart clears the state of the application's previous run. ours says that the cluster has started it.
func (m *Memory) noteStart(ours bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.started, m.hadProcess, m.well, m.blind = time.Now(), false, nil, nil
	m.unwatched, m.remarks.PassingAlone, m.life = time.Time{}, "", life{ours: ours}
	m.failed = time.Time{}
}

func (m *Memory) noteWell(monitor string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.well == nil {
		m.well = map[string]bool{}
	}
	m.well[monitor] = true
	if delete(m.untried, monitor); m.remarks.Untried == monitor {
		m.remarks.Untried = ""
	}
}

func (m *Memory) isUntried(monitor string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.untried[monitor]
}

// patience returns the deadline for the application to come up.
func (m *Memory) patience(monitor *cluster.ApplicationMonitor) time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.started.IsZero() || m.well[monitor.Name] {
		return time.Time{}
	}
	return m.started.Add(Stabilization(monitor))
}

// noteBlind notes whether a monitor is unable to tell, and reports whether that is news.
func (m *Memory) noteBlind(monitor string, blind bool) (news bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.blind == nil {
		m.blind = map[string]bool{}
	}
	news, m.blind[monitor] = m.blind[monitor] != blind, blind
	return news
}

// Awaited reports whether a monitor has yet to pass since the application's last start, or since it may have been started
// unseen. Nobody waits for a monitor that cannot tell, or that is new beside a healthy application.
func (m *Memory) Awaited() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(m.monitors, func(x cluster.ApplicationMonitor) bool {
		return longRunning(&x) && (!m.unwatched.IsZero() || !m.started.IsZero() && !m.well[x.Name] && !m.blind[x.Name] && !m.untried[x.Name])
	})
}

func (m *Memory) noteProcess() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.hadProcess = true
}

func (m *Memory) sawProcess() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.hadProcess
}
