package promotable

import (
	"errors"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/executor/replica"
	"github.com/holdfast-ha/holdfast/pkg/state/copies"
)

// databaseAttribute is the system identifier that a node's copy has if it is current. The primary writes it.
const databaseAttribute = "holdfast-database"

// announceDatabase records which database the group serves.
func (a app) announceDatabase(v replica.View) error {
	id := a.dir.SystemID()
	if id == "" {
		return nil
	}
	var errs []error
	for _, node := range v.Nodes {
		errs = append(errs, a.o.Cluster.SetAttribute(a.r.Group, node, databaseAttribute, &copies.Value{Text: id}))
	}
	return errors.Join(errs...)
}

// sameDatabase returns an error if the log calls this node's copy current, but another database has taken its place,
// as after initdb or with a wrong disk. An operator who names the node as the source accepts what it has.
func (a app) sameDatabase(v replica.View) error {
	if !v.Copies.IsCurrent(v.Self) || v.Copies.Chosen == v.Self {
		return nil
	}
	want, known := a.o.Cluster.Attribute(a.r.Group, v.Self, databaseAttribute)
	if id := a.dir.SystemID(); known && id != "" && id != want {
		return fmt.Errorf("%s holds another database than the group last served; put the right one back, or accept this one, "+
			"as after pg_upgrade: clmgr confirm data_loss %s NODE=%s", a.dir, a.r.Group, v.Self)
	}
	return nil
}
