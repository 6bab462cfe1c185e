package feature

import (
	"context"
	"io"
	"net"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A Feature is a job of the daemon on which no lease depends. It may also be a Founder or a Claimer.
type Feature interface {
	Describe() Description
	// Open reads the feature's files and registers its calls from other nodes. The log is not open yet.
	Open(Env) (Instance, error)
}

// A Description is what the core knows of a feature even if the feature cannot open.
type Description struct {
	Name       string
	Effect     string   // what users lose while it is stopped on a node
	Files      []string // that it reads from the state directory when it opens
	Calls      []Call
	Operations []Operation
}

// An Instance is a feature on a member of a cluster. It may also be a Connector, Cleaner, Checker, ServiceGuard, Rescuer
// or Queue. Its methods may be called concurrently.
type Instance interface {
	// Start starts the feature's goroutines, once the log is open. It must not block.
	Start()
}

// Env is all that a feature gets from the core.
type Env struct {
	Member    *member.Member // isolated: it stops with the feature
	Node      *config.Node
	Identity  *identity.Identity
	BootID    string
	Port      string // of the links between nodes
	Metrics   *metrics.Metrics
	Runner    Runner
	OutputDir string // where the runner keeps what programs print
	Operator  Operator
	Machine   Machine
	Snapshots executor.Snapshotter // nil if the system has no snapshots of volume groups

	set *Set
}

// A Runner runs programs on this node.
type Runner interface {
	Run(ctx context.Context, c executor.Command) executor.Outcome
	// CheckScript says why a program of the administrator is not safe to run as root.
	CheckScript(path string) error
}

// An Operator offers the calls that an operator has, with the same checks.
type Operator interface {
	Status() api.Status
	Do(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error)
	Preview(ctx context.Context, who api.Caller, q api.PreviewRequest) (api.Preview, error)
	Verify(ctx context.Context, who api.Caller, r api.VerifyRequest) (api.VerifyReport, error)
}

// A Machine is this node.
type Machine interface {
	// Probe checks an application of a group that is online here, with its monitors if it has any.
	Probe(ctx context.Context, view *state.State, group, application string) (executor.Status, string)
	// Reset makes the deadman reset the node.
	Reset(why string)
}

// Links are streams to and from other members; *peer.Peer implements it.
type Links interface {
	Dial(ctx context.Context, node, proto string) (net.Conn, error)
	Listener(proto string) net.Listener
}

// A Founder checks the first definition of a cluster. There is no member yet, so Env has only Node and Runner.
type Founder interface {
	FitsAlone(ctx context.Context, env Env, node string, d *cluster.Definition, file string) error
}

// A Claimer recognises the requests that are for its Rescuer among those of machines without a certificate.
type Claimer interface {
	Claims(request []byte) bool
}

// A Connector gets the links just before Start.
type Connector interface {
	Connect(Links)
}

// A Cleaner undoes what must not wait for the next daemon after its feature has stopped. Cleanup must use none of the
// instance's mutexes, nor the data under them.
type Cleaner interface {
	Cleanup(ctx context.Context)
}

// A Checker can refuse a new definition.
type Checker interface {
	Fits(ctx context.Context, d *cluster.Definition, file string) error
}

// A ServiceGuard can refuse requests to start and stop cluster services. It is asked on the leader.
type ServiceGuard interface {
	// AdmitStart admits a start on the nodes, or says why not. If it admits it, done is called after the commit.
	AdmitStart(ctx context.Context, nodes []string) (done func(), refusal string)
	// GuardStop says why the groups of the nodes must not be moved away; empty if they may.
	GuardStop(nodes []string) string
	// Reserved returns the node on which a start may be unsafe, if any. It is asked after the feature has stopped, so it
	// must take no lock.
	Reserved() string
}

// A Rescuer answers machines that have no certificate.
type Rescuer interface {
	ServeRescue(ctx context.Context, remote string, request []byte) ([]byte, error)
	ServeImage(ctx context.Context, remote string, request []byte, w io.Writer) error
}

// A Queue reports its waiting messages to the metrics.
type Queue interface {
	Waiting(d *cluster.Definition) []metrics.Waiting
}

// A Call binds a call of the API to a method of an instance.
type Call struct {
	call   *api.Call
	method func(i Instance, ctx context.Context, who api.Caller, question any) (any, error)
}

// Answer makes a Call.
func Answer[I Instance, Q, A any](c api.TypedCall[Q, A], method func(I, context.Context, api.Caller, Q) (A, error)) Call {
	return Call{c.Call, func(i Instance, ctx context.Context, who api.Caller, question any) (any, error) {
		return method(i.(I), ctx, who, *question.(*Q))
	}}
}

// Show makes a Call that has no question.
func Show[I Instance, A any](c api.TypedCall[api.Nothing, A], method func(I, context.Context) (A, error)) Call {
	return Answer(c, func(i I, ctx context.Context, _ api.Caller, _ api.Nothing) (A, error) { return method(i, ctx) })
}

// An Operation binds an operator's request to a method of the leader's instance.
type Operation struct {
	op     api.Op
	method func(i Instance, ctx context.Context, who api.Caller, r api.Request) (api.Reply, error)
}

// Operate makes an Operation.
func Operate[I Instance](op api.Op, method func(I, context.Context, api.Caller, api.Request) (api.Reply, error)) Operation {
	return Operation{op, func(i Instance, ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
		return method(i.(I), ctx, who, r)
	}}
}
