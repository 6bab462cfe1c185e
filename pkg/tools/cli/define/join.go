package define

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// DefaultNetwork is the default name of the first network, the one that PowerHA's discovery would choose.
const DefaultNetwork = "net_ether_01"

// AddCluster creates a cluster.
func AddCluster(ctx context.Context, s *session.Session, t *grammar.Target) error {
	c := api.CreateCluster{Name: t.Name()}
	ttl, err := TTL(s)
	if err != nil {
		return err
	}
	c.TTL = ttl.Seconds()
	if name, ok := s.Take("FILE"); ok {
		err = clusterFromFile(s, &c, name)
	} else {
		err = clusterFromNodes(ctx, s, &c)
	}
	if err != nil {
		return err
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	reply, err := s.Client.CreateCluster(ctx, c)
	if err != nil {
		return err
	}
	what := "add cluster " + c.Name
	if reply.Refused != "" {
		return exit.Refused(what, reply.Refused)
	}
	if !s.NoWait {
		if _, err := s.Await(ctx, what, reply.Reply, goal.Goal{Missing: func(st *api.Status) []string {
			if st.Cluster.Leader == "" {
				return []string{"a leader"}
			}
			return unseen(st)
		}, Failed: goal.NeverHopeless}); err != nil {
			return err
		}
	}
	d := decoded(c.YAML) // empty without a file
	warnOfShortTimeouts(ctx, s, &cluster.Definition{}, d)
	if err := s.WeighOverlap(ctx, what, &cluster.Definition{}, d, false); err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, reply)
	}
	fmt.Fprintf(s.Out, "cluster %s was created (%s); this node is its first member\n", c.Name, reply.UUID)
	for _, tok := range reply.Tokens {
		printToken(ctx, s, tok)
	}
	for _, w := range reply.Warnings {
		s.Warn("%s", w)
	}
	if len(reply.Tokens) > 0 && onAIXNode(s) {
		s.Notice("if a whole server loses power, its groups by default wait for clmgr confirm node_down. With clmgr modify cluster " +
			"LOST_SERVER=take_disks they move once the node's disks are taken away, which needs a trial on a spare disk. With " +
			"LOST_SERVER=assume_dead they just move, but a node that hangs and is cut off can then wake up and damage the data")
	} else if len(reply.Tokens) > 0 && waitsAfterCrash(ctx, s, d) {
		s.Warn("this node has no watchdog that proves its death, so after a crash its groups wait for clmgr confirm node_down. "+
			"For an automatic takeover, %s", verify.WithoutWatchdog)
	}
	if len(c.Nodes) == 1 && len(c.Nodes[0].Addresses) == 0 {
		s.Warn("node %s has no address in the cluster, because clmgr found none or several. Set one before other nodes join: clmgr add network "+
			"%s, then clmgr modify node %s ADDRESSES=%s:address/prefix", c.Node, DefaultNetwork, c.Node, DefaultNetwork)
	}
	return nil
}

// waitsAfterCrash reports whether it is known that nothing could prove this node's death.
func waitsAfterCrash(ctx context.Context, s *session.Session, d *cluster.Definition) bool {
	st, err := s.Client.Status(ctx)
	if err != nil || d.Settings.WaiveTimeProof || len(d.FenceDevicesOf(st.Cluster.LocalNode)) > 0 {
		return false
	}
	n := st.Node(st.Cluster.LocalNode)
	return n != nil && n.Lease != nil && lease.Class(n.Lease.Class) == lease.Process
}

// TTL consumes the attribute TTL. It returns 0 if it was not given.
func TTL(s *session.Session) (time.Duration, error) {
	v, ok := s.Take("TTL")
	if !ok {
		return 0, nil
	}
	d, err := cluster.ParseSeconds(v)
	if err != nil {
		return 0, exit.Fail(exit.Incorrect, "TTL=%s: %v", v, err)
	}
	if d <= 0 {
		return 0, exit.Fail(exit.Incorrect, "TTL=%s: use a time above 0 (a number of seconds, or for example 90s or 2h)", v)
	}
	return d, nil
}

func clusterFromFile(s *session.Session, c *api.CreateCluster, name string) error {
	if len(s.Set) > 0 {
		return exit.Fail(exit.Incorrect, "add cluster: FILE and %s cannot be used together", s.Set[0].Attribute)
	}
	text, err := s.ReadFile(name)
	if err != nil {
		return err
	}
	d, faults := session.Decode(text.File, []byte(text.YAML))
	if len(faults) > 0 {
		return session.Unusable(faults)
	}
	if c.Name != "" && c.Name != d.Name {
		return exit.Fail(exit.Incorrect, "add cluster %s: the name of the cluster in the file %s is %s", c.Name, text.File, d.Name)
	}
	c.Name, c.YAML, c.File = d.Name, text.YAML, text.File
	return nil
}

// seedAddresses reads node:network:address/prefix or node:address/prefix, and for a single node network:address/prefix or just
// an address.
func seedAddresses(text string, names []string) (map[string]map[string]string, error) {
	out := map[string]map[string]string{}
	for _, p := range cluster.SplitList(text) {
		node, rest, ok := strings.Cut(p, ":")
		if !slices.Contains(names, node) {
			if len(names) != 1 {
				return nil, exit.Fail(exit.Incorrect, "ADDRESSES=%s: %q is not one of the nodes %s", text, node, strings.Join(names, ", "))
			}
			node, rest, ok = names[0], p, true
		}
		if !ok {
			return nil, exit.Fail(exit.Incorrect, "ADDRESSES=%s: %q does not have the form node:network:address/prefix", text, p)
		}
		network, address := DefaultNetwork, rest
		if !isAddress(rest) {
			network, address, _ = strings.Cut(rest, ":")
		}
		if !isAddress(address) || network == "" {
			return nil, exit.Fail(exit.Incorrect, "ADDRESSES=%s: %q is not an address; use for example 10.1.1.1/24 or fd00::1/64", text, address)
		}
		if out[node] == nil {
			out[node] = map[string]string{}
		}
		if out[node][network] != "" {
			return nil, exit.Fail(exit.Incorrect, "ADDRESSES=%s: node %s has two addresses on the network %s", text, node, network)
		}
		out[node][network] = address
	}
	return out, nil
}

func isAddress(s string) bool {
	if _, err := netip.ParsePrefix(s); err == nil {
		return true
	}
	_, err := netip.ParseAddr(s)
	return err == nil
}

// AddNode adds a node to the definition and prints its token. The token could not work if the node, or the cluster's
// members, had no address.
func AddNode(ctx context.Context, s *session.Session, t *grammar.Target) error {
	resolveCommPath(ctx, s)
	if err := t.KnownAttributes(s.Set); err != nil {
		return err
	}
	what := "add node " + t.Name()
	s.Live = true // only a node of the active definition can get a token
	byName, lookup := LookUp(ctx, s, t.Name())
	reply, err := s.Edit(ctx, what, func(d *cluster.Definition) error {
		if err := canBeJoined(d); err != nil {
			return err
		}
		if err := t.Class.Add(d, t.Name(), s.Set); err != nil {
			return err
		}
		n, network := d.Node(t.Name()), networkInUse(d)
		switch {
		case len(n.Addresses) > 0:
		case len(byName) > 0:
			n.Addresses = map[string]string{network: byName[0].String()}
		case lookup != nil:
			return exit.Fail(exit.Missing, "%s: ADDRESS is missing, and the name could not be resolved here (%w). Set ADDRESS=%s:address/prefix", what, lookup, network)
		default:
			return exit.Fail(exit.Missing, "%s: ADDRESS is missing, and the name resolves to this machine. Set ADDRESS=%s:address/prefix", what, network)
		}
		if d.Undecided() {
			return exit.Fail(exit.Failed, "%s: %s. Add the third vote first", what,
				cluster.ThirdVotes("clmgr add node HOST WITNESS=true", "clmgr add repository"))
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := changedQuietly(ctx, s, what, reply); err != nil {
		return err
	}
	return newToken(ctx, s, t.Name(), 0)
}

// networkInUse is the first network on which a node has an address.
func networkInUse(d *cluster.Definition) string {
	for i := range d.Networks {
		if slices.ContainsFunc(d.Nodes, func(n cluster.Node) bool { return n.Addresses[d.Networks[i].Name] != "" }) {
			return d.Networks[i].Name
		}
	}
	return DefaultNetwork
}

// resolveCommPath lets PowerHA's COMMPATH be a host name.
func resolveCommPath(ctx context.Context, s *session.Session) {
	for i := range s.Set {
		if a := &s.Set[i]; strings.EqualFold(a.Attribute, "COMMPATH") && !isAddress(a.Value) {
			if list, err := LookUp(ctx, s, a.Value); err == nil && len(list) > 0 {
				a.Value = list[0].String()
			}
		}
	}
}

// canBeJoined refuses a cluster whose nodes have no address at which a new one could reach them.
func canBeJoined(d *cluster.Definition) error {
	for i := range d.Nodes {
		if len(d.Nodes[i].Addresses) > 0 {
			return nil
		}
	}
	if len(d.Nodes) == 0 {
		return nil
	}
	node, network, first := d.Nodes[0].Name, DefaultNetwork, "clmgr add network "+DefaultNetwork+", then "
	if len(d.Networks) > 0 {
		network, first = d.Networks[0].Name, ""
	}
	return exit.Fail(exit.Dependency, "other nodes cannot join, because node %s has no address in the definition. Set one first: %sclmgr "+
		"modify node %s ADDRESSES=%s:address/prefix", node, first, node, network)
}

// changedQuietly waits like changed, but leaves the final message to the caller.
func changedQuietly(ctx context.Context, s *session.Session, what string, reply api.Reply) error {
	quiet := s.Quiet()
	quiet.NoWait = s.NoWait
	return quiet.Changed(ctx, what, reply, "")
}

// AddToken implements clmgr add token.
func AddToken(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ttl, err := TTL(s)
	if err != nil {
		return err
	}
	if _, err := s.Look(ctx, nil, []string{t.Name()}); err != nil {
		return err
	}
	d, _, err := s.Definition(ctx)
	if err != nil {
		return err
	}
	if err := canBeJoined(d); err != nil {
		return err
	}
	return newToken(ctx, s, t.Name(), ttl)
}

func newToken(ctx context.Context, s *session.Session, node string, ttl time.Duration) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	tok, err := session.Send(ctx, s, "token for node "+node, func(ctx context.Context) (api.JoinToken, error) {
		return s.Client.NewToken(ctx, api.NewToken{Node: node, TTL: ttl.Seconds()})
	})
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, tok)
	}
	printToken(ctx, s, tok)
	return nil
}

// printToken prints the command and the token on separate lines on a terminal, because every user of the machine can
// see arguments in the process list. A script gets the first release's single line, which it can run as is.
func printToken(ctx context.Context, s *session.Session, tok api.JoinToken) {
	life, first := "", ""
	if d, _, err := s.Definition(ctx); err == nil && d.IsWitness(tok.Node) { // if this fails, join gives the advice
		first = "  " + startWitness(d.Name) + "\n"
	}
	if tok.Expires > 0 {
		life = " (within " + console.Seconds(tok.Expires) + ", once)"
	}
	if s.Env.Columns == 0 {
		fmt.Fprintf(s.Out, "on %s, as root%s:\n%s  clmgr join cluster TOKEN=%s\n", console.Printable(tok.Node), life, first, console.Printable(tok.Token))
		return
	}
	fmt.Fprintf(s.Out, "run on %s, as root%s:\n%s  clmgr join cluster\nand enter this token:\n  TOKEN=%s\n", console.Printable(tok.Node), life,
		first, console.Printable(tok.Token))
}

// JoinCluster implements clmgr join cluster.
func JoinCluster(ctx context.Context, s *session.Session, t *grammar.Target) error {
	token, err := token(s)
	if err != nil {
		return err
	}
	j := api.Join{Token: token}
	if v, ok := s.Take("ADDRESS"); ok {
		j.Addresses = cluster.SplitList(v)
	}
	j.Node, _ = s.Take("NODE")
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	withoutWitness := chooseDaemon(s, token)
	reply, err := s.Client.Join(ctx, j)
	if err != nil {
		return adviseWitness(err, withoutWitness)
	}
	return s.Finish(ctx, t.What(), reply, goal.Goal{
		Missing: func(st *api.Status) []string {
			switch {
			case st.Cluster.State == api.ClusterNotConfigured:
				return []string{"this node's daemon"}
			case st.Cluster.Leader == "":
				return []string{"the cluster's leader"}
			}
			return unseen(st)
		},
		WithoutLease: true,
		Failed:       goal.NeverHopeless,
		Done: func(st *api.Status) string {
			role := "a member"
			if n := st.Node(st.Cluster.LocalNode); n != nil && n.Witness {
				role = "a witness"
			}
			done := fmt.Sprintf("%s is now %s of cluster %s; the leader is %s", st.Cluster.LocalNode, role, st.Cluster.Name, st.Cluster.Leader)
			if gone := goal.DeadmanGone(st, st.Cluster.LocalNode); gone != nil {
				done += fmt.Sprintf("\n%s, because %s. %s: %s", gone.What, gone.Why, gone.Advice, gone.Command)
			}
			return done
		},
	})
}

// unseen waits until the log has recorded this node's boot; its cluster services cannot start before that. A new member
// hears from the leader before it has the log, and until then its status has no nodes.
func unseen(st *api.Status) []string {
	switch n := st.Node(st.Cluster.LocalNode); {
	case n == nil:
		return []string{"the cluster's definition, which the leader is sending"}
	case n.Incarnation == 0:
		return []string{"this node's daemon, which is checking what runs here"}
	}
	return nil
}

// token gets the join token from the command line, a file, a terminal prompt, or else standard input. Other users of
// the machine can see it on the command line, but it is single-use and short-lived, and the alternatives exist.
func token(s *session.Session) (string, error) {
	v, given := s.Take("TOKEN")
	file, inFile := s.Take("TOKEN_FILE")
	switch {
	case given && inFile:
		return "", exit.Fail(exit.Incorrect, "join cluster: TOKEN and TOKEN_FILE cannot be used together")
	case inFile:
		b, err := os.ReadFile(file)
		if err != nil {
			return "", exit.Fail(exit.NotFound, "%w", err)
		}
		v = string(b)
	case given && v == "-":
		v = s.Answer()
	case !given:
		if s.AtTerminal() {
			fmt.Fprint(s.Env.Stderr, "token (from the output of clmgr add cluster): ")
		} else {
			s.Notice("join cluster: reading the token from standard input")
		}
		v = s.Answer()
	}
	v = strings.TrimSpace(v)
	if rest, ok := strings.CutPrefix(v, "TOKEN="); ok { // the whole line was copied
		v = rest
	}
	if v == "" {
		return "", exit.Fail(exit.Missing, "join cluster needs a token on standard input or in TOKEN_FILE=path. To get one, run clmgr add token "+
			"NODE on a member")
	}
	return v, nil
}
