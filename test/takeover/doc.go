// Package takeover is the part of the self-test that runs the real programs: three nodes on this machine, as an ordinary
// user. The network and the reset are stand-ins. It changes nothing outside its own directory.
package takeover
