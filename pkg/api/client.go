package api

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"time"
)

// Validity periods of a client's certificate.
const (
	DefaultClientTTL = 365 * 24 * time.Hour
	MaxClientTTL     = 10 * 365 * 24 * time.Hour
)

// NewClient asks for a certificate with which a machine that is not a node can use this API over the network. Sending
// it again with the same ID has no further effect.
type NewClient struct {
	ID   string  `json:"id"` // as Request.ID
	Name string  `json:"name"`
	Role Role    `json:"role"`                  // admin is root on all nodes
	TTL  float64 `json:"ttl_seconds,omitempty"` // 0: DefaultClientTTL
	CSR  []byte  `json:"csr"`                   // DER; only its key is used. The private key stays with the caller
	// URL is where browsers reach a client with the role console: https://host[:port].
	URL string `json:"url,omitempty"`
	// Groups limits the role operate to these resource groups.
	Groups GroupList `json:"groups,omitempty"`
}

// ClientAccess holds everything a client needs besides its key. None of it is secret.
type ClientAccess struct {
	Reply
	Name        string       `json:"name"`
	Role        Role         `json:"role"`
	Expires     time.Time    `json:"expires"`
	Certificate string       `json:"certificate"` // PEM
	CA          string       `json:"ca"`          // PEM, one or more
	Cluster     string       `json:"cluster"`
	UUID        string       `json:"uuid"`
	Nodes       []ClientNode `json:"nodes"`
}

// A ClientNode is a node as a client knows it. The client checks that this node answers at the addresses.
type ClientNode struct {
	Name      string   `json:"name"`
	Addresses []string `json:"addresses"` // host:port
	// Certificate is the lowest certificate number of the node that is still valid.
	Certificate uint64 `json:"certificate,omitempty"`
}

// AccessHeader is set on each answer over the network. It carries the version of the cluster's AccessNews.
const AccessHeader = "Holdfast-Access"

// AccessNews holds the cluster data in an access file that can change.
type AccessNews struct {
	CA    string       `json:"ca"` // PEM, one or more
	Nodes []ClientNode `json:"nodes"`
}

// Version returns a string that changes when the content does.
func (n *AccessNews) Version() string {
	text, _ := json.Marshal(n) // strings and numbers always encode
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// A Client is a valid certificate of a client, or a login.
type Client struct {
	Name        string    `json:"name"`
	Role        Role      `json:"role"`
	Certificate uint64    `json:"certificate"` // its number
	Since       time.Time `json:"since"`
	Expires     time.Time `json:"expires"`
	Expired     bool      `json:"expired"` // by the clock of the node that answers
	By          string    `json:"by,omitempty"`
	// LastUse is the newest call on any node that answered. It is absent if there was none, or if that is not known.
	LastUse  *time.Time `json:"last_use,omitempty"`
	LastNode string     `json:"last_node,omitempty"`
	LastFrom string     `json:"last_from,omitempty"`
	// URL is where browsers reach a client with the role console.
	URL string `json:"url,omitempty"`
	// Login is set for a login at a console: "link" until its link is used, then "used".
	Login string `json:"login,omitempty"`
	// Groups are the only resource groups that it may operate. It is empty without such a limit.
	Groups GroupList `json:"groups,omitempty"`
}

// A ClientList holds all clients, sorted by name.
type ClientList struct {
	Clients []Client          `json:"clients"`
	Silent  map[string]string `json:"silent,omitempty"` // nodes that could not be asked for the last uses
}
