package keepalived

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// on reports whether a switch is set. Without an argument it is on.
func on(s *statement) bool {
	return s != nil && !slices.Contains([]string{"off", "false", "no"}, s.arg(1))
}

// withDomain makes an address of the name of one of the mail server's own users.
func withDomain(address string) string {
	if address == "" || strings.Contains(address, "@") {
		return address
	}
	return address + "@localhost"
}

// mail turns the alerts into a notification. The first node that sends any gives the server and the sender.
func (t *translation) mail(groups []*group) {
	m := cluster.Method{Type: cluster.MethodNotify, TLS: cluster.TLSNone, Events: []string{"rg_move_complete", "rg_error"}}
	var statements []*statement
	alerting := map[*node]bool{}
	for _, g := range groups {
		for _, i := range g.blocks() {
			statements = append(statements, i.all("smtp_alert")...)
			if on(cmp.Or(i.last("smtp_alert"), i.node.globals.last("smtp_alert_vrrp"), i.node.globals.last("smtp_alert"))) {
				alerting[i.node] = true
			}
		}
	}
	for _, n := range t.nodes {
		if n.assumed() {
			continue
		}
		statements = append(statements, n.globals.all("notification_email", "notification_email_from", "smtp_server", "smtp_alert", "smtp_alert_vrrp")...)
		server := n.globals.last("smtp_server")
		if !alerting[n] || server.arg(1) == "" {
			continue
		}
		for _, entry := range n.globals.listed("notification_email") {
			for _, contact := range entry.words {
				contact = withDomain(contact)
				if !slices.Contains(m.Contacts, contact) && len(m.Contacts) < cluster.MaxObjects {
					m.Contacts = append(m.Contacts, contact)
				}
			}
		}
		m.Server = cmp.Or(m.Server, net.JoinHostPort(server.arg(1), cmp.Or(server.arg(2), "25")))
		m.From = cmp.Or(m.From, withDomain(n.globals.last("notification_email_from").arg(1)))
	}
	if len(m.Contacts) == 0 {
		for _, s := range statements {
			t.dropped(s, noEffect+"keepalived sends mail only with smtp_alert, smtp_server and notification_email together")
		}
		return
	}
	m.Name = t.NewName("method", "mail")
	into := importer.Object{Class: "method", Name: m.Name}
	if m.From == "" {
		m.From = t.FillIn(into, "cluster@example.com", "the sender's address")
	}
	t.Def.Methods = append(t.Def.Methods, m)
	to := strings.Join(m.Contacts, ", ")
	for _, s := range statements {
		t.outcome(s, into, "one node sends a mail to "+to+" when any group has come online or needs an operator")
		t.readerProblems(s)
	}
}
