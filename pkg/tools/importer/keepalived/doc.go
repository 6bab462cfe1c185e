// Package keepalived translates keepalived.conf files into a cluster file.
//
// A file is read as keepalived 2.2 reads it (reader, parser), once for each node that it describes. The VRRP instances
// of all nodes are then matched, and each instance or sync group becomes a resource group. Every statement that no rule
// has used is reported at the end, so none is dropped in silence.
package keepalived
