package cli

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// disklessAttrs are the attributes of install nim_client that only a diskless client has.
var disklessAttrs = []grammar.Argument{
	{"ROOT", "name", "diskless: the root or shared_root resource for /. A shared_root must be made from the same SPOT"},
	{"PAGING", "name", "diskless: the paging resource"},
	{"PAGING_SIZE", "MEGABYTES", "diskless: the size of the paging file (default: NIM's)"},
	{"HOME", "name", "diskless: the home or shared_home resource for /home"},
	{"TMP", "name", "diskless: the tmp resource for /tmp"},
	{"DUMP", "name", "diskless: the dump resource, which needs AIX's iSCSI target on the master"},
}

// onMaster refuses what an outpost does not offer.
func onMaster(t *grammar.Target, m nim.Master, what string) (*nim.Machine, error) {
	if here, ok := m.(*nim.Machine); ok {
		return here, nil
	}
	return nil, exit.Fail(exit.Incorrect, "%s: the outpost does not offer %s. Run the command on the NIM master", t.What(), what)
}

// takeInitialisation reads disklessAttrs. It returns nil if none is given.
func takeInitialisation(s *session.Session) *nim.Initialisation {
	i := nim.Initialisation{Root: take(s, "ROOT"), Paging: take(s, "PAGING"), PagingSize: take(s, "PAGING_SIZE"),
		Home: take(s, "HOME"), Tmp: take(s, "TMP"), Dump: take(s, "DUMP")}
	if i == (nim.Initialisation{}) {
		return nil
	}
	return &i
}

func initialiseNIMClient(ctx context.Context, s *session.Session, t *grammar.Target, i nim.Initialisation) error {
	i.Client, i.SPOT, i.ResolvConf = t.Name(), take(s, "SPOT"), take(s, "RESOLV_CONF")
	for _, name := range []string{"IMAGE", "LPP_SOURCE", "DISK", "BOSINST_DATA", "SCRIPT", "FB_SCRIPT"} {
		if take(s, name) != "" {
			return exit.Fail(exit.Incorrect, "%s: %s= is for a machine with disks, but ROOT= and its like are for a diskless one", t.What(), name)
		}
	}
	if slices.Contains([]string{i.SPOT, i.Root, i.Paging}, "") {
		return exit.Fail(exit.Missing, "%s: a diskless client needs SPOT=, ROOT= and PAGING=. clmgr query nim_resource shows them", t.What())
	}
	if n, err := strconv.ParseUint(i.PagingSize, 10, 31); i.PagingSize != "" && (err != nil || n == 0 || i.PagingSize[0] == '0') {
		return exit.Fail(exit.Incorrect, "%s: PAGING_SIZE=%s must be a number of megabytes, for example 512", t.What(), i.PagingSize)
	}
	return onNIMClient(ctx, s, t, false, func(ctx context.Context, m nim.Master, node *api.Node) error {
		if node != nil {
			return exit.Fail(exit.Incorrect, "%s: this is the node %s, and a node needs its own disk for the cluster's log. Install it with IMAGE= or LPP_SOURCE=", t.What(), node.Name)
		}
		here, err := onMaster(t, m, "diskless clients")
		if err == nil {
			err = here.Initialise(ctx, i)
		}
		if err != nil {
			return err
		}
		return done(s, t, "%s is initialised. Now boot it from the network, and check it with clmgr verify nim CLIENT=%[1]s", i.Client)
	})
}

// uninitialiseNIMClient does not use Consent alone, because that lets scripts in PowerHA's dialect go on unasked.
func uninitialiseNIMClient(ctx context.Context, s *session.Session, t *grammar.Target, m nim.Master) error {
	here, err := onMaster(t, m, "diskless clients")
	if err != nil {
		return err
	}
	return here.Uninitialise(ctx, t.Name(), func(l nim.Loss) error {
		loss := fmt.Sprintf("NIM deletes these directories of %s, with all their files: %s.", t.Name(), strings.Join(l.Directories, ", "))
		if l.Running {
			loss += " The machine is running, and will fail without them."
		}
		if !s.Yes && !s.Force && s.Env.Confirm == nil && !s.AtTerminal() {
			return exit.FailAs(exit.CodeWouldStop, "%s: nothing was done, because nobody can be asked. %s To go on, add --yes", t.What(), loss)
		}
		return s.Consent(ctx, loss, t.What())
	})
}
