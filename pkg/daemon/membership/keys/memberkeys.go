package keys

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// The log lists the digest of each member's key (pkg/quorum/identity/doc.go). Each node stores and uses the
// newest list that it has seen. It reports its own key if the log has none.

// voterFollows is how long the repository voter has to switch to its host's new key before the old one becomes
// invalid.
const voterFollows = 3 * time.Second

// followMemberKeys makes this node use the keys that the log lists. Call it only from the loop goroutine.
func (ks *Keys) followMemberKeys(view *state.State) {
	if view.Certs == ks.certs {
		return
	}
	if now := ks.id.Keyring(); now != nil && view.Index < now.At {
		return // the log is being replayed, or was cut by a forced configuration; wait until it catches up
	}
	ks.certs = view.Certs
	keys, open := view.MemberKeys()
	if keys == nil {
		return
	}
	store := ks.id.FollowKeys(&identity.Keyring{At: view.Index, Keys: keys, Open: open})
	if store == nil {
		return
	}
	ks.needs.Links.CheckCertificates()
	ks.Go(func(context.Context) {
		if err := store(); err != nil {
			ks.Log().Warn("cannot store the members' keys; this node learns them again after a restart", "error", err)
		}
	})
}

// untold returns the command that reports this node's certificate, or nil if the log is up to date. Call it only from
// the loop goroutine.
func (ks *Keys) untold(view *state.State) *state.Command {
	c := &state.CertInUse{Node: ks.Name(), Number: ks.id.Number()}
	if keys, _ := view.MemberKeys(); c.Number <= view.CertFloor(ks.Name()) && keys[ks.Name()] != "" {
		return nil
	}
	c.Key = ks.id.KeyDigest()
	return &state.Command{CertInUse: c}
}
