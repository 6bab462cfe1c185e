package metrics

import (
	"net/http"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// The phases of a transition, in order. A failover has detect, prove, elect (if the leader died), commit and acquire; a
// planned move has commit, release and acquire.
const (
	PhaseDetect  = "detect"  // from the last sign of life until the node is considered lost
	PhaseProve   = "prove"   // until its death is proven
	PhaseElect   = "elect"   // from the old leader's last sign of life until the new one can decide
	PhaseCommit  = "commit"  // from the decision until it is committed
	PhaseAcquire = "acquire" // from the committed decision until the group is online
	PhaseRelease = "release" // from the committed decision until the group is offline
)

// Phases lists all phases.
var Phases = []string{PhaseDetect, PhaseProve, PhaseElect, PhaseCommit, PhaseAcquire, PhaseRelease}

// executorKinds lists the kinds of resources, and the other programs that the daemon runs.
var executorKinds = []string{"service_ip", "persistent_ip", "file_system", cluster.FileSystemsOf, "application", "volume_group", "nfs_export", "raw_disk",
	"src_subsystem", "ocf_agent", "user_resource", "systemd_unit", "promotable_agent", "mirrored_disk", "method", "event", "fence", "notify"}

// Metrics holds the instruments of one agent.
type Metrics struct {
	registry *prometheus.Registry
	source   atomic.Pointer[func() Sample]

	leads            atomic.Bool
	leading          prometheus.Gauge
	leaderChanges    prometheus.Counter
	leaseGrants      prometheus.Counter
	leaseRefusals    prometheus.Counter
	leaseRoundTrip   prometheus.Histogram
	phases           *prometheus.HistogramVec
	executorRuns     *prometheus.CounterVec
	executorFailures *prometheus.CounterVec
	executorTime     *prometheus.HistogramVec
	events           *prometheus.CounterVec
	notifications    *prometheus.CounterVec
	connectionsReset prometheus.Counter
	connectionsKnown prometheus.Gauge
	stateRoom        prometheus.Gauge
	silences         prometheus.Histogram
	backupGood       *prometheus.GaugeVec
	backupOverdue    *prometheus.GaugeVec
}

// New creates the instruments, in a registry of their own; version is the product's.
func New(version string) *Metrics {
	m := &Metrics{
		registry: prometheus.NewRegistry(),
		leading:  prometheus.NewGauge(prometheus.GaugeOpts{Name: "holdfast_leading", Help: "Whether this node leads the cluster (1) or not (0)."}),
		leaderChanges: prometheus.NewCounter(prometheus.CounterOpts{Name: "holdfast_leadership_changes_total",
			Help: "How often this node became the leader of the cluster or stopped being it."}),
		leaseGrants:   prometheus.NewCounter(prometheus.CounterOpts{Name: "holdfast_lease_grants_total", Help: "Leases granted to this node."}),
		leaseRefusals: prometheus.NewCounter(prometheus.CounterOpts{Name: "holdfast_lease_refusals_total", Help: "Lease requests of this node that failed or were refused."}),
		leaseRoundTrip: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "holdfast_lease_request_duration_seconds",
			Help: "Time from a lease request of this node until it had the lease.", Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1}}),
		phases: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "holdfast_transition_duration_seconds",
			Help:    "Duration of each phase of failovers and moves: detect, prove, elect, commit, acquire, release.",
			Buckets: []float64{.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 180}}, []string{"phase"}),
		executorRuns: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "holdfast_executor_runs_total",
			Help: "Starts and stops of resources on this node, by kind of resource."}, []string{"kind"}),
		executorFailures: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "holdfast_executor_failures_total",
			Help: "Failed starts and stops of resources on this node, by kind of resource."}, []string{"kind"}),
		executorTime: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "holdfast_executor_duration_seconds",
			Help:    "Duration of starts and stops of resources on this node, by kind of resource and operation.",
			Buckets: []float64{.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 180}}, []string{"kind", "operation"}),
		events: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "holdfast_events_total", Help: "Cluster events that this node has seen, by name."}, []string{"event"}),
		notifications: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "holdfast_notifications_total",
			Help: "Notifications that this node delivered (delivered), attempts that failed (failed), and notifications that it gave up on (given_up), by method."}, []string{"method", "result"}),
	}
	m.connectionsReset = prometheus.NewCounter(prometheus.CounterOpts{Name: "holdfast_connections_reset_total",
		Help: "Open TCP connections of clients that this node reset because a service IP left it or came to it."})
	m.connectionsKnown = prometheus.NewGauge(prometheus.GaugeOpts{Name: "holdfast_connections_known",
		Help: "Open TCP connections of clients to service IPs on other nodes that this node knows of. After a takeover it resets them."})
	m.stateRoom = prometheus.NewGauge(prometheus.GaugeOpts{Name: "holdfast_state_free_bytes",
		Help: "Free space on the disk with this node's state directory. A node with a full disk hands over its groups."})
	m.silences = prometheus.NewHistogram(prometheus.HistogramOpts{Name: "holdfast_silence_duration_seconds",
		Help:    "Silences of other nodes that ended, as the leader saw them. A node that is silent for longer than the timing silence is lost. Usual pauses are not counted.",
		Buckets: []float64{.2, .3, .4, .5, .6, .7, .8, .9, 1, 1.5, 2, 3, 5}})
	m.backupGood = prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "holdfast_backup_last_good_seconds",
		Help: "When the newest good backup of a node or group ended, in seconds since 1970; 0: there is none. Only the leader has it."}, []string{"backup", "of"})
	m.backupOverdue = prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "holdfast_backup_overdue",
		Help: "Whether a node or group should have a newer good backup (1) or not (0). Only the leader has it."}, []string{"backup", "of"})
	build := prometheus.NewGauge(prometheus.GaugeOpts{Name: "holdfast_build_info", Help: "Always 1; the labels show the running version.",
		ConstLabels: prometheus.Labels{"version": version, "goversion": runtime.Version()}})
	build.Set(1)
	for _, p := range Phases {
		m.phases.WithLabelValues(p)
	}
	// Prometheus sees an increase only from an earlier sample, so a counter that an alert reads must exist before its first event.
	for _, kind := range executorKinds {
		m.executorRuns.WithLabelValues(kind)
		m.executorFailures.WithLabelValues(kind)
	}
	for _, name := range cluster.HappeningNames() {
		m.events.WithLabelValues(name)
	}
	m.registry.MustRegister(build, m.leading, m.leaderChanges, m.leaseGrants, m.leaseRefusals, m.leaseRoundTrip, m.phases,
		m.executorRuns, m.executorFailures, m.executorTime, m.events, m.notifications, m.connectionsReset, m.connectionsKnown, m.stateRoom, m.silences, m.backupGood, m.backupOverdue, sampler{m},
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

// Handler serves the metrics. At most two scrapes run at once; a third one is refused.
func (m *Metrics) Handler() http.Handler {
	if m == nil {
		return http.NotFoundHandler()
	}
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{MaxRequestsInFlight: 2, Timeout: 5 * time.Second})
}

// SetSource sets the function that supplies samples. It is called for each scrape and must return quickly.
func (m *Metrics) SetSource(source func() Sample) {
	if m != nil {
		m.source.Store(&source)
	}
}

// Leading records whether this node leads. Repeating the current value has no effect.
func (m *Metrics) Leading(yes bool) {
	if m == nil {
		return
	}
	if m.leads.Swap(yes) == yes {
		return
	}
	m.leaderChanges.Inc()
	if yes {
		m.leading.Set(1)
	} else {
		m.leading.Set(0)
	}
}

// Silence records how long another node was silent.
func (m *Metrics) Silence(d time.Duration) {
	if m != nil {
		m.silences.Observe(d.Seconds())
	}
}

// LeaseGranted records a grant and how long after its request it arrived.
func (m *Metrics) LeaseGranted(took time.Duration) {
	if m == nil {
		return
	}
	m.leaseGrants.Inc()
	m.leaseRoundTrip.Observe(took.Seconds())
}

// LeaseRefused records a request that got no grant because it was refused, answered too late or not answered at all.
func (m *Metrics) LeaseRefused() {
	if m != nil {
		m.leaseRefusals.Inc()
	}
}

// Phase records how long a phase of a transition took.
func (m *Metrics) Phase(phase string, took time.Duration) {
	if m != nil {
		m.phases.WithLabelValues(phase).Observe(took.Seconds())
	}
}

// ExecutorRun records a start or stop of a resource of the given kind.
func (m *Metrics) ExecutorRun(kind string) {
	if m != nil {
		m.executorRuns.WithLabelValues(kind).Inc()
	}
}

// ExecutorFailed records a failed start or stop. ExecutorRun counts it too.
func (m *Metrics) ExecutorFailed(kind string) {
	if m != nil {
		m.executorFailures.WithLabelValues(kind).Inc()
	}
}

// ExecutorTook records how long a start or stop took. operation is "start" or "stop".
func (m *Metrics) ExecutorTook(kind, operation string, took time.Duration) {
	if m != nil {
		m.executorTime.WithLabelValues(kind, operation).Observe(took.Seconds())
	}
}

// StateRoom records the free bytes on the file system of the state directory.
func (m *Metrics) StateRoom(free int64) {
	if m != nil {
		m.stateRoom.Set(float64(free))
	}
}

// ConnectionsReset records that n client connections were reset.
func (m *Metrics) ConnectionsReset(n int) {
	if m != nil {
		m.connectionsReset.Add(float64(n))
	}
}

// ConnectionsKnown records how many client connections to other nodes this node could reset.
func (m *Metrics) ConnectionsKnown(n int) {
	if m != nil {
		m.connectionsKnown.Set(float64(n))
	}
}

// Event records a cluster event such as node_down or rg_move. The name must come from a fixed set, not from input.
func (m *Metrics) Event(name string) {
	if m != nil {
		m.events.WithLabelValues(name).Inc()
	}
}

// Notification records the outcome of a message or an attempt: delivered, failed or given_up. method is a method from
// the definition.
func (m *Metrics) Notification(method, result string) {
	if m != nil {
		m.notifications.WithLabelValues(method, result).Inc()
	}
}

// ExpectNotifications creates the counters of a method.
func (m *Metrics) ExpectNotifications(method string) {
	for _, result := range []string{"delivered", "failed", "given_up"} {
		if m != nil {
			m.notifications.WithLabelValues(method, result)
		}
	}
}

// A Backup describes the newest good backup of one node or group.
type Backup struct {
	Job, Of string
	Good    time.Time // zero if there is none
	Overdue bool
}

// Backups records all backups of the cluster. Only the leader has any.
func (m *Metrics) Backups(all []Backup) {
	if m == nil {
		return
	}
	m.backupGood.Reset()
	m.backupOverdue.Reset()
	for _, b := range all {
		good, overdue := 0.0, 0.0
		if !b.Good.IsZero() {
			good = float64(b.Good.Unix())
		}
		if b.Overdue {
			overdue = 1
		}
		m.backupGood.WithLabelValues(b.Job, b.Of).Set(good)
		m.backupOverdue.WithLabelValues(b.Job, b.Of).Set(overdue)
	}
}
