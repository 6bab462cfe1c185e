// Package apiserver serves the daemon's API as HTTP with JSON. On the local unix socket, the kernel identifies the
// callers. Clients that are not nodes connect over TLS and are identified by their certificates.
//
// The server identifies the caller, checks its role, limits how much it reads, writes one audit line for each attempted
// write, and passes the call to a Backend. It makes no decisions about the cluster, keeps no cluster state and forwards
// nothing: a backend that is not on the leader forwards writes itself. It guarantees that no caller reaches the backend
// without the required role, and that nothing a caller sends lets it pose as another caller.
//
// # Local users
//
// Each node checks its own users, and the leader does not check them again. An empty list in `access` gives a role to
// nobody. An empty `programs` limits nothing, because the node could not stop its applications otherwise. If one caller
// is refused more than 20 times in 10 minutes, the audit log only counts the further refusals. A user's password
// travels only as a salted hash (SHA-512 crypt, or on AIX `ssha512`), and is never logged.
//
// # Timeouts and intervals
//
// Reads that are not expensive wait 5 s for their turn; clmgr and pkg/client retry for 10 s. The limit on expensive
// calls leaves the daemon time for its lease.
package apiserver
