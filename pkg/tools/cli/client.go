package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/define"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// Clients are machines outside the cluster that may use clmgr, clRGinfo and clstat over the network.

var clientWords = []string{"clients", "workstation"}

var groupsAttr = grammar.Argument{"GROUPS", "RG[,RG]", "with ROLE=operate: the only groups that it may operate"}

// takeGroups refuses an empty list, which would mean all groups.
func takeGroups(s *session.Session) (api.GroupList, error) {
	text, given := s.Take(groupsAttr.Name)
	groups := cluster.SplitList(text)
	if given && len(groups) == 0 {
		return "", exit.Fail(exit.Missing, "GROUPS= is empty; name at least one group, or leave it out")
	}
	return api.GroupListOf(groups), nil
}

// addClient generates a key locally, requests a certificate for it, and writes both to one file, with everything needed
// to reach the cluster.
func addClient(ctx context.Context, s *session.Session, t *grammar.Target) (err error) {
	name := t.Name()
	n := api.NewClient{ID: client.NewID(), Name: name}
	role, ok := s.Take("ROLE")
	if !ok {
		return exit.Fail(exit.Missing, "add client needs ROLE=view, ROLE=operate or ROLE=admin")
	}
	n.Role = api.Role(strings.ToLower(role))
	if !slices.Contains([]api.Role{api.RoleView, api.RoleOperate, api.RoleAdmin, api.RoleConsole}, n.Role) {
		return exit.Fail(exit.Incorrect, "ROLE=%s: use view, operate or admin, or console for a shared console", role)
	}
	if n.Groups, err = takeGroups(s); err != nil {
		return err
	}
	url, _ := s.Take("URL")
	n.URL = strings.TrimSuffix(url, "/")
	ttl, err := define.TTL(s)
	if err != nil {
		return err
	}
	if ttl > api.MaxClientTTL {
		return exit.Fail(exit.Incorrect, "TTL: the certificate of a client can be valid for at most %d days", int(api.MaxClientTTL.Hours()/24))
	}
	n.TTL = ttl.Seconds()
	path, ok := s.Take("FILE")
	if !ok {
		path = name + ".access.json"
		if strings.ContainsAny(name, "/\\") {
			return exit.Fail(exit.Incorrect, "add client: %q is not a valid name for a client", name)
		}
	}
	// Create the file before the certificate, so that an unwritable file leaves nothing in the cluster.
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL|session.NoFollow, 0o600)
	if err != nil {
		return exit.Fail(exit.Failed, "add client %s: could not create the access file; nothing was done: %w", name, err)
	}
	defer func() {
		err = errors.Join(err, f.Close())
		if err != nil {
			_ = os.Remove(path)
		}
	}()
	key, csr, err := client.NewKey()
	if err != nil {
		return err
	}
	n.CSR = csr
	access, err := session.Send(ctx, s, "add client "+name, func(ctx context.Context) (api.ClientAccess, error) { return s.Client.AddClient(ctx, n) })
	if err != nil {
		return err
	}
	if access.Refused != "" {
		return exit.FailAs(api.CodeRefused, "add client %s: refused: %s", name, access.Refused)
	}
	encode, use := key.Access, fmt.Sprintf("Copy %s to the client as ~/.holdfast/access.json (mode 600), then delete it here", console.Printable(path))
	if n.Role == api.RoleConsole {
		use = fmt.Sprintf("Move %s to the machine of the console; see docs/tasks/console.md", console.Printable(path))
	}
	if strings.HasSuffix(strings.ToLower(path), ".pem") {
		encode, use = key.PEM, fmt.Sprintf("%s has its key and certificates, for Prometheus, curl and other programs", console.Printable(path))
	}
	text, err := encode(&access)
	if err == nil {
		_, err = f.Write(text)
	}
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		return exit.Fail(exit.Failed, "add client %s: could not write the certificate to %s. Delete the client, then try again: %w", name, path, err)
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, access)
	}
	fmt.Fprintf(s.Out, "client %s has the role %s until %s. %s\n", console.Printable(name), roleFor(access.Role, n.Groups),
		access.Expires.In(s.Env.Location).Format("2006-01-02 15:04:05"), use)
	return nil
}

func queryClients(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	list, err := s.Client.Clients(ctx)
	if err != nil {
		return err
	}
	for _, n := range slices.Sorted(maps.Keys(list.Silent)) {
		s.Warn("could not ask node %s for the last calls of clients: %s", n, list.Silent[n])
	}
	out := list.Clients
	if len(t.Names) > 0 {
		out = slices.DeleteFunc(slices.Clone(out), func(c api.Client) bool { return !slices.Contains(t.Names, c.Name) })
		for _, n := range t.Names {
			if !slices.ContainsFunc(out, func(c api.Client) bool { return c.Name == n }) {
				return noClient(n, list.Clients)
			}
		}
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, out)
	}
	if len(t.Names) == 0 && s.Form == session.FormText && !s.Verbose && len(s.Attrs) == 0 {
		for _, c := range out {
			fmt.Fprintln(s.Out, console.Printable(c.Name))
		}
		return nil
	}
	var records []session.Record
	more := slices.ContainsFunc(out, func(c api.Client) bool { return c.URL != "" || c.Login != "" })
	limits := slices.ContainsFunc(out, func(c api.Client) bool { return len(c.Groups) > 0 })
	for _, c := range out {
		used := "NEVER"
		if c.LastUse != nil {
			used = clientTime(s, *c.LastUse) + " from " + c.LastFrom + " on " + c.LastNode
		} else if len(list.Silent) > 0 {
			used = api.Unknown
		}
		state := "GOOD"
		if c.Expired {
			state = "EXPIRED"
		}
		r := session.Record{{"NAME", c.Name}, {"ROLE", string(c.Role)}, {"STATE", state},
			{"CERTIFICATE", strconv.FormatUint(c.Certificate, 10)},
			{"SINCE", clientTime(s, c.Since)}, {"EXPIRES", clientTime(s, c.Expires)}, {"BY", c.By}, {"LAST_USE", used}}
		if more { // otherwise scripts get the columns that they have always had
			r = append(r, session.Record{{"URL", c.URL}, {"LOGIN", c.Login}}...)
		}
		if limits {
			r = append(r, session.Record{{"GROUPS", string(c.Groups)}}...)
		}
		records = append(records, r)
	}
	return s.PrintChosen("client", records)
}

func roleFor(role api.Role, groups api.GroupList) string {
	return string(role) + phrase.If(groups != "", " for "+phrase.And(groups.Names()))
}

func clientTime(s *session.Session, t time.Time) string {
	return t.In(s.Env.Location).Format("2006-01-02 15:04:05")
}

func noClient(name string, list []api.Client) error {
	var names []string
	for _, c := range list {
		names = append(names, c.Name)
	}
	return exit.Fail(exit.NotFound, "there is no client %q%s", name, cluster.DidYouMean(name, names))
}

func deleteClients(ctx context.Context, s *session.Session, t *grammar.Target) error {
	lctx, cancel := s.Limited(ctx)
	list, err := s.Client.Clients(lctx)
	cancel()
	if err != nil {
		return err
	}
	for _, n := range t.Names {
		if !slices.ContainsFunc(list.Clients, func(c api.Client) bool { return c.Name == n }) {
			return noClient(n, list.Clients)
		}
	}
	return s.Do(ctx, t.WhatOf(""), api.Request{Op: api.OpDeleteClient, Clients: t.Names}, goal.Goal{
		Missing: func(*api.Status) []string { return nil },
		Done: func(st *api.Status) string {
			out := "the certificate of " + console.Join(t.Names) + " is revoked"
			if len(t.Names) > 1 {
				out = "the certificates of " + console.Join(t.Names) + " are revoked"
			}
			isLogin := func(c api.Client) bool { return c.Login != "" && slices.Contains(t.Names, c.Name) }
			if slices.ContainsFunc(list.Clients, isLogin) {
				out = "the access of " + console.Join(t.Names) + " is revoked"
			}
			var later []string
			for i := range st.Nodes {
				if goal.Away(&st.Nodes[i]) {
					later = append(later, st.Nodes[i].Name)
				}
			}
			if len(later) > 0 {
				out += "; " + console.Join(later) + " cannot be reached now and will refuse it when back. Until then, it cannot change anything there"
			}
			return out
		},
		Failed: goal.NeverHopeless,
	})
}

// onNode rejects a node-local operation if the cluster is accessed over the network.
func onNode(s *session.Session, what string) error {
	if s.Client.OverNetwork() {
		return exit.Fail(exit.Failed, "%s works only on the node itself. Log in to the node, and run clmgr there", what)
	}
	return nil
}
