package orders

import (
	"net/netip"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
)

// An ISO is an order for `clworker rescue make`.
type ISO struct {
	Record rebuild.Record `json:"record"` // without the disks
	Shared Shared         `json:"shared"`
	catalog.Address
	Signer *seal.Key `json:"signer,omitempty"`
	Own    string    `json:"own"` // the file with the administrator's settings for ReaR
}

// Shared lists the parts of a node that the definition assigns to the cluster.
type Shared struct {
	Points  []string `json:"points,omitempty"`  // mount points, and the directories of stores
	Devices []string `json:"devices,omitempty"` // of file systems, raw disks and repository volumes
	Groups  []string `json:"groups,omitempty"`  // volume groups
}

// A Boot is an order for `clworker rescue boot`, which lets a machine boot over the network.
type Boot struct {
	Node string `json:"node"`
	catalog.Address
	Networks []Network  `json:"ways"`
	Trust    seal.Trust `json:"trust"`
}

// A Network is a network that this node and the machine share.
type Network struct {
	Address   netip.Prefix `json:"address"` // of the machine
	Own       netip.Addr   `json:"own"`
	Interface string       `json:"interface"`
}

// A Send is an order for `clworker rescue send`. It is passed as an argument, so it must hold no secret.
type Send struct {
	catalog.Address
	Trust seal.Trust `json:"trust"`
}
