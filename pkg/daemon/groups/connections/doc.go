// Package connections terminates clients' TCP connections when a service IP moves. The node that has the address tells
// the group's next nodes which connections are open; the node that takes the address over makes those clients notice
// that their connection is gone. It never delays a lease or a takeover, and delays a release by at most releaseLimit.
//
// Before a planned move, the old node resets the clients' connections. After a crash the new node does, because the old
// one reports them about once a second to the group's next three nodes, using at most 1 % of a processor. On AIX only
// the new node resets, because AIX cannot end a connection that a process has open.
package connections
