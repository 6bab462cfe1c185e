// Package outpost lets nodes work on a NIM master that is not a member of their cluster.
//
// The outpost is a process on the master. It has no vote, no lease and no key of a cluster, and no daemon knows it. The
// master's administrator admits each node, its peer, with a token that works once. From then on each side accepts only
// the other's key, over TLS 1.3.
//
// A peer can ask for the operations in operations.go, and for nothing else: it sends neither commands nor files. The
// outpost judges each request by its own file about that peer, which no request changes. It does not know the cluster,
// so the peer makes sure that a client holds no groups.
package outpost

// Defaults on both sides.
const (
	DefaultDir  = "/var/lib/holdfast/outpost"
	DefaultPort = "6196"
)
