package keys

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/identity"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// The log lists the digest of each member's key (docs/design/0013-keys-of-members.md). Each node goes by the newest
// list that it has seen, which it stores, and tells its own key if the log has none: after an upgrade, when all daemons
// know of such a list. The leader tells the first key (daemons.go).

const (
	keysFormat = 9
	// keysSettle is how long a node waits after the last old daemon is gone: that one's repository voter, whose
	// certificate nobody vouches for, lives on; so many times as long as it may.
	keysSettle = 2
	// voterFollows is how long the repository voter gets to follow when its host has another key, before the old one is
	// void.
	voterFollows = 3 * time.Second
)

// followMemberKeys makes this node go by the keys that the log lists. Of the loop.
func (ks *Keys) followMemberKeys(view *state.State) {
	if view.Certs == ks.certs {
		return
	}
	if now := ks.id.Keyring(); now != nil && view.Index < now.At {
		return // the log is being read again, or was cut by a forced configuration: this node follows it when it is as far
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

// untold is what the log has yet to hear of this node's certificate; nil: nothing. Of the loop.
func (ks *Keys) untold(view *state.State, now lease.Instant) *state.Command {
	c := &state.CertInUse{Node: ks.Name(), Number: ks.id.Number()}
	newer := c.Number > view.CertFloor(ks.Name())
	if keys, _ := view.MemberKeys(); newer || keys[ks.Name()] == "" {
		settled := ks.behind == 0 || now.Sub(ks.behind) >= keysSettle*ks.needs.VoterOutlives
		switch {
		case len(view.BehindFormat(keysFormat)) > 0:
			ks.behind = now
		case settled && (keys != nil || ks.daemons.understand(now)):
			c.Key = ks.id.KeyDigest()
		}
	}
	command := &state.Command{CertInUse: c}
	if !newer && c.Key == "" || len(view.BehindFormat(command.Needs())) > 0 {
		return nil
	}
	return command
}
