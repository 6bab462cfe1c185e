package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// A Sample is the current state of this node. Unknown parts are nil or empty, and are not exported.
type Sample struct {
	Nodes   []Node
	Groups  []Group
	Lease   *Lease
	Deadman *Deadman
	Raft    *Raft
	Gossip  []Ring
	Refused *Refused
	Waiting []Waiting
	Fences  []FenceDevice
	Cluster *Cluster

	Conditions []Condition
	Copies     []Copy
	Facts      []Fact
}

// A Fact is something that this node has seen itself, and on which "All is well" rests.
type Fact struct {
	Kind, Group  string
	Known, Holds bool
	AgeSeconds   float64
	Unchecked    int
}

// A Copy is a group's replicated data on one node.
type Copy struct {
	Group, Node string
	State       string // one of copyStates
	Standby     string // one of standbyStates; empty on the node that holds the group
}

var (
	copyStates    = []string{"current", "stale", "kept", "none", "unknown"}
	standbyStates = []string{"starting", "running", "stopped", "failed", "unknown"}
)

// A Condition is the known state of a condition on one node.
type Condition struct {
	Name, Node string
	Passes     bool
}

// A Cluster holds the cluster's name and assessed state.
type Cluster struct {
	Name, UUID string
	Problems   []Problem
	Groups     []Wanted
}

// A Problem is one thing that is wrong, or worth knowing.
type Problem struct{ Severity, Code, Class, Object, Command string }

// Wanted says whether the operator wants a resource group online, and whether it serves.
type Wanted struct {
	Group         string
	Online        bool
	Known, Serves bool
}

// Severities lists the severities that a problem can have.
var Severities = []string{"UNKNOWN", "ERROR", "WARNING", "INFO"}

// FenceDevice is the result of checking whether a fence device responds.
type FenceDevice struct {
	Name    string
	Answers bool
}

// Waiting is the number of event messages that a method has yet to send. Only the sending node exports it.
type Waiting struct {
	Method   string
	Messages int
}

// Refused counts the connections to the cluster's port that were refused during the handshake since the agent started.
type Refused struct {
	Void     uint64 // a certificate that has become void: removed, or renewed since
	Stranger uint64 // a certificate of this cluster whose node is no member
	Client   uint64 // a void client certificate, or a certificate of this cluster that is of the wrong kind
	Unknown  uint64 // none, another CA's, or no TLS
}

// A Node is a member as this node sees it.
type Node struct {
	Name string
	Up   bool // a member, not lost, its cluster services started; a witness needs no services
	// Silence is the time since its last sign of life on any path. It is negative if unknown.
	Silence time.Duration
	Witness bool
}

// A Group is an instance of a resource group.
type Group struct {
	Name, Node string
	State      string // one of States
}

// States are the states of an instance.
var States = []string{"OFFLINE", "ACQUIRING", "ONLINE", "RELEASING", "ERROR", "TEMP_ERROR", "UNMANAGED", "UNKNOWN"}

// Lease is this node's own lease.
type Lease struct {
	Age    time.Duration // of the newest grant, from its request
	Margin time.Duration // until the node releases its groups (L_soft) without a new grant; negative once it does
}

// A Volume describes the repository volume in use and those not in use. It is nil if there is no volume.
type Volume struct {
	Answers               bool
	Backups, Usable, Lost int
}

// Deadman is this node's deadman.
type Deadman struct {
	Connected bool
	Armed     bool
	Margin    time.Duration // while armed, the time until it resets the node (L_hard) unless another grant arrives
}

// Raft is the replicated log as this node has it.
type Raft struct {
	Term, LastIndex, CommitIndex, AppliedIndex, SnapshotIndex uint64
	Voter                                                     bool
	Voters, Servers                                           int
	Spare                                                     int // voter failures tolerated; -1 if no majority answers
	Volume                                                    *Volume
	StoreCalls                                                uint64
	SlowestStoreCall                                          time.Duration
	Rounds, RoundsFailed                                      uint64 // of term confirmation, led here
}

// A Ring is the gossip on one network.
type Ring struct {
	Network string
	Alive   int // members that answer, this node included
	Members int // members that should answer
	Score   int // memberlist's health score; 0 is healthy, higher is worse
}

// sampler exports the newest sample. It describes no metrics in advance, because they depend on the cluster.
type sampler struct{ m *Metrics }

func gaugeDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("holdfast_"+name, help, labels, nil)
}

var (
	nodeUp       = gaugeDesc("node_up", "Whether this node sees a node as a running member (1) or not (0).", "node")
	nodeSilence  = gaugeDesc("node_silence_seconds", "Time since this node last heard from a node on any path.", "node")
	groupState   = gaugeDesc("group_state", "1 for the current state of a resource group on a node, 0 for all other states.", "group", "node", "state")
	leaseAge     = gaugeDesc("lease_age_seconds", "Age of this node's newest lease, counted from its request.")
	leaseMargin  = gaugeDesc("lease_margin_seconds", "Time until this node releases its groups unless its lease is renewed.")
	deadmanUp    = gaugeDesc("deadman_connected", "Whether the daemon can reach its deadman (1) or not (0).")
	deadmanArmed = gaugeDesc("deadman_armed", "Whether the deadman is armed (1) or not (0).")
	deadmanLeft  = gaugeDesc("deadman_margin_seconds", "Time until the armed deadman resets this node unless its lease is renewed.")

	nodeWitness     = gaugeDesc("node_witness", "1 for each node that is a witness; other nodes have no series.", "node")
	conditionPasses = gaugeDesc("condition_passes", "Whether a condition passes on a node (1) or fails (0). It is absent while that is unknown.", "condition", "node")

	copyState    = gaugeDesc("copy_state", "1 for the state of a node's copy of a group's replicated data, 0 for all other states.", "group", "node", "state")
	standbyState = gaugeDesc("standby_state", "1 for the state of a group's standby on a node, 0 for all other states. All are 0 on the node that holds the group.",
		"group", "node", "state")

	raftTerm      = gaugeDesc("raft_term", "Current term of the replicated log.")
	raftLast      = gaugeDesc("raft_last_index", "Last log entry on this node.")
	raftCommit    = gaugeDesc("raft_commit_index", "Last log entry that this node knows to be committed.")
	raftApplied   = gaugeDesc("raft_applied_index", "Last log entry that this node has applied.")
	raftSnapshot  = gaugeDesc("raft_snapshot_index", "Last log entry in this node's newest snapshot.")
	raftVoter     = gaugeDesc("raft_voter", "Whether this node has a vote (1) or not (0).")
	raftVoters    = gaugeDesc("raft_voters", "Servers that have a vote.")
	raftSpare     = gaugeDesc("quorum_spare", "Voters that can fail before the cluster stops. 0: the next failure stops it; -1: it has no majority now.")
	volumeAnswers = gaugeDesc("repository_answers", "Whether this node gets an answer from the repository volume in use (1) or not (0).")
	volumeBackups = gaugeDesc("repository_backups", "Spare repository volumes, which can take over from the one in use.")
	volumeUsable  = gaugeDesc("repository_backups_usable", "Spare repository volumes that work: on all nodes if this node is the leader, otherwise on this node.")
	volumeLost    = gaugeDesc("repository_volumes_lost", "Repository volumes that were replaced by a spare one because no node could use them.")
	raftServers   = gaugeDesc("raft_servers", "Servers of the replicated log, with or without a vote.")
	raftStore     = gaugeDesc("raft_store_calls_total", "Reads and writes of the log's store.")
	raftSlowest   = gaugeDesc("raft_store_slowest_seconds", "Longest read or write of the log's store since the daemon started.")
	raftRounds    = gaugeDesc("raft_confirmations_total", "How often this node, as the leader, asked the voters to confirm that it still leads.")
	raftRoundsBad = gaugeDesc("raft_confirmation_failures_total", "How often the voters did not confirm that this node still leads.")

	gossipAlive   = gaugeDesc("gossip_alive_members", "Members that answer on a network, including this node.", "network")
	gossipMembers = gaugeDesc("gossip_members", "Members that should answer on a network.", "network")
	refused       = gaugeDesc("refused_connections_total", "Connections to the cluster's port that were refused in the TLS handshake. Reasons: void (a revoked certificate), "+
		"stranger (a certificate of this cluster, but the node is not a member), client (the client was deleted, its certificate has expired, or "+
		"it was used as a node's certificate or the other way round), unknown (no certificate, or one of another CA).", "reason")

	clusterInfo  = gaugeDesc("cluster_info", "Always 1; the labels name the cluster of this node.", "cluster", "uuid")
	problems     = gaugeDesc("problems", "Number of problems that clmgr check finds, by severity. INFO is for information only; nothing is wrong.", "severity")
	problem      = gaugeDesc("problem", "1 for each problem that clmgr check finds; the label command has the next command to run.", "severity", "code", "class", "object", "command")
	groupWanted  = gaugeDesc("group_wanted", "Whether a resource group should be online (1), or an operator took it offline (0).", "group")
	groupServing = gaugeDesc("group_serving", "Whether a resource group and its parents serve their clients (1) or not (0). It is absent while that is unknown.", "group")

	factHolds     = gaugeDesc("evidence_holds", "Whether a fact held (1) or not (0) when this node last looked. It is missing if the node could not look.", "fact", "group")
	factAge       = gaugeDesc("evidence_age_seconds", "How long ago this node last looked at a fact.", "fact", "group")
	factUnchecked = gaugeDesc("evidence_unchecked", "Parts of a fact that this node could not check.", "fact", "group")

	fenceUp = gaugeDesc("fence_device_up", "Whether a fence device answered the last check (1) or not (0).", "device")
	waiting = gaugeDesc("notifications_waiting", "Notifications that wait for delivery, by method; only the leader has them.", "method")

	gossipScore = gaugeDesc("gossip_health_score", "Memberlist health score of this node on a network; 0 is healthy.", "network")
)

// Describe implements prometheus.Collector.
func (sampler) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (s sampler) Collect(out chan<- prometheus.Metric) {
	source := s.m.source.Load()
	if source == nil {
		return
	}
	now := (*source)()
	c := collection{out}
	for _, n := range now.Nodes {
		c.flag(nodeUp, n.Up, n.Name)
		if n.Witness {
			c.gauge(nodeWitness, 1, n.Name)
		}
		if n.Silence >= 0 {
			c.gauge(nodeSilence, n.Silence.Seconds(), n.Name)
		}
	}
	for _, g := range now.Groups {
		for _, state := range States {
			c.flag(groupState, g.State == state, g.Name, g.Node, state)
		}
	}
	for _, x := range now.Conditions {
		c.flag(conditionPasses, x.Passes, x.Name, x.Node)
	}
	for _, x := range now.Copies {
		c.copy(x)
	}
	for _, x := range now.Facts {
		if c.gauge(factUnchecked, float64(x.Unchecked), x.Kind, x.Group); x.Known {
			c.flag(factHolds, x.Holds, x.Kind, x.Group)
			c.gauge(factAge, x.AgeSeconds, x.Kind, x.Group)
		}
	}
	c.cluster(now.Cluster)
	for _, f := range now.Fences {
		c.flag(fenceUp, f.Answers, f.Name)
	}
	for _, x := range now.Waiting {
		c.gauge(waiting, float64(x.Messages), x.Method)
	}
	if l := now.Lease; l != nil {
		c.gauge(leaseAge, l.Age.Seconds())
		c.gauge(leaseMargin, l.Margin.Seconds())
	}
	if d := now.Deadman; d != nil {
		c.flag(deadmanUp, d.Connected)
		if d.Connected {
			c.flag(deadmanArmed, d.Armed)
		}
		if d.Connected && d.Armed {
			c.gauge(deadmanLeft, d.Margin.Seconds())
		}
	}
	c.raft(now.Raft)
	if r := now.Refused; r != nil {
		c.counter(refused, r.Void, "void")
		c.counter(refused, r.Stranger, "stranger")
		c.counter(refused, r.Client, "client")
		c.counter(refused, r.Unknown, "unknown")
	}
	for _, r := range now.Gossip {
		c.gauge(gossipAlive, float64(r.Alive), r.Network)
		c.gauge(gossipMembers, float64(r.Members), r.Network)
		c.gauge(gossipScore, float64(r.Score), r.Network)
	}
}

// A collection writes the metrics of one scrape.
type collection struct{ out chan<- prometheus.Metric }

func (c collection) gauge(d *prometheus.Desc, v float64, labels ...string) {
	c.out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
}

func (c collection) counter(d *prometheus.Desc, v uint64, labels ...string) {
	c.out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v), labels...)
}

func (c collection) cluster(x *Cluster) {
	if x == nil {
		return
	}
	c.gauge(clusterInfo, 1, x.Name, x.UUID)
	count := map[string]int{}
	seen := map[Problem]bool{}
	for _, p := range x.Problems {
		count[p.Severity]++
		if !seen[p] { // two series of one name and labels would spoil the whole scrape
			seen[p] = true
			c.gauge(problem, 1, p.Severity, p.Code, p.Class, p.Object, p.Command)
		}
	}
	for _, severity := range Severities {
		c.gauge(problems, float64(count[severity]), severity)
	}
	for _, g := range x.Groups {
		if c.flag(groupWanted, g.Online, g.Group); g.Known {
			c.flag(groupServing, g.Serves, g.Group)
		}
	}
}

func (c collection) copy(x Copy) {
	for _, state := range copyStates {
		c.flag(copyState, x.State == state, x.Group, x.Node, state)
	}
	for _, state := range standbyStates {
		c.flag(standbyState, x.Standby == state, x.Group, x.Node, state)
	}
}

func (c collection) flag(d *prometheus.Desc, yes bool, labels ...string) {
	v := 0.0
	if yes {
		v = 1
	}
	c.gauge(d, v, labels...)
}

func (c collection) raft(r *Raft) {
	if r == nil {
		return
	}
	c.gauge(raftTerm, float64(r.Term))
	c.gauge(raftLast, float64(r.LastIndex))
	c.gauge(raftCommit, float64(r.CommitIndex))
	c.gauge(raftApplied, float64(r.AppliedIndex))
	c.gauge(raftSnapshot, float64(r.SnapshotIndex))
	c.flag(raftVoter, r.Voter)
	c.gauge(raftVoters, float64(r.Voters))
	c.gauge(raftServers, float64(r.Servers))
	c.gauge(raftSpare, float64(r.Spare))
	if v := r.Volume; v != nil {
		c.flag(volumeAnswers, v.Answers)
		c.gauge(volumeBackups, float64(v.Backups))
		c.gauge(volumeUsable, float64(v.Usable))
		c.gauge(volumeLost, float64(v.Lost))
	}
	c.counter(raftStore, r.StoreCalls)
	c.gauge(raftSlowest, r.SlowestStoreCall.Seconds())
	c.counter(raftRounds, r.Rounds)
	c.counter(raftRoundsBad, r.RoundsFailed)
}
