package state

// This file has the log's records of the cluster's certificate authorities. ca.go decides the steps of a rotation.

// CA is the log's record of the cluster's CAs.
type CA struct {
	// Name is the digest (SHA-256, hexadecimal) of the current CA's certificate. It is empty for the original CA, which
	// no entry names.
	Name string `json:"name,omitempty"`
	// Since is the lowest number of a certificate or gossip key issued by the current CA.
	Since uint64 `json:"since,omitempty"`
	// Next is the CA that will replace it, or nil if no rotation is in progress.
	Next *NextCA `json:"next,omitempty"`
	// CrossSignedChain are the cross-signed CA certificates, each signed by the previous CA, oldest first. They let a client that
	// trusts an old CA verify the new one.
	CrossSignedChain [][]byte `json:"heirs,omitempty"`
	// MemberCerts holds, by node, the digests of the member certificates used on repository volumes. They stay valid after
	// the CA that signed them is retired.
	MemberCerts map[string]string `json:"cards,omitempty"`
	// Left holds the members that were left out of a rotation and must rejoin.
	Left map[string]bool `json:"left,omitempty"`
}

// NextCA is the incoming CA of a rotation.
type NextCA struct {
	Name        string `json:"name,omitempty"` // empty until it is created
	CrossSigned []byte `json:"heir,omitempty"` // its certificate, signed by the CA in force (DER)
	// Held maps the members that have stored its key to the digests of their member certificates.
	Held map[string]string `json:"held,omitempty"`
	// Without are members that the operator leaves out.
	Without map[string]bool `json:"without,omitempty"`
	// Used is the index of the entry from which it issues certificates and gossip keys, or 0 if it does not yet.
	Used uint64 `json:"used,omitempty"`
}

// CAStepName names a step.
type CAStepName string

// CAStep is a step of the rotation of the CA.
type CAStep struct {
	Step CAStepName `json:"step"`
	Name string     `json:"name,omitempty"` // the next CA's name; unused by begin and without
	// Former and CrossSigned are used by offer. They are the current CA's name, and the next CA's certificate as cross-signed
	// by it.
	Former      string `json:"former,omitempty"`
	CrossSigned []byte `json:"heir,omitempty"`
	// Node and MemberCert are used by hold. They are the member that has the key, and the digest of its member certificate.
	Node       string `json:"node,omitempty"`
	MemberCert string `json:"card,omitempty"`
	// Nodes is used by the without step.
	Nodes []string `json:"nodes,omitempty"`
}
