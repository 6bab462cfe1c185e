// Package nim works on a NIM master of AIX with NIM's own commands: it reads its objects, changes resources and clients by typed
// operations, and finds out whether a machine could be installed over the network. It also sets up a new master, and
// updates the machine on which it runs from an lpp_source.
//
// An operation checks first what NIM finds out late, looks afterwards whether NIM has really done it, and takes back what it had
// made when a later step fails. It does not know the cluster: whoever calls it makes sure that a client holds no groups.
//
// All of it has run with an emulator of NIM only (test/fake/nim), never on AIX. Each fact about NIM names its public source. IBM
// means IBM's documentation of AIX 7.2 and 7.3, "powercampus" powercampus.de/en/documentation/working-with-aix/network-installation-manager.
package nim
