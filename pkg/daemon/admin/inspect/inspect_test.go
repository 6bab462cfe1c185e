package inspect

import (
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// The audit log is collected from all nodes, and the answer names the nodes that did not respond.
func TestAuditLogIsCollectedFromAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1", "n2")
		nodes := map[string]*Inspection{}
		for _, name := range []string{"n1", "n2"} {
			h := &Host{Node: &config.Node{Name: name, LogDir: t.TempDir()}, Log: slog.New(slog.DiscardHandler)}
			nodes[name] = New(c.Member(name), Needs{Host: h})
			h.AuditLog().Info("a request", "call", "request")
			t.Cleanup(func() { _ = h.audit.Close() })
		}
		c.Found(membertest.Definition("n1", "n2"))
		list, err := nodes["n1"].Audit(t.Context(), 10)
		if err != nil || len(list.Records) != 2 || len(list.Silent) != 0 || list.Records[0].Node == list.Records[1].Node {
			t.Errorf("of both nodes: %+v, %v", list, err)
		}
		c.Cut("n2", true)
		list, err = nodes["n1"].Audit(t.Context(), 10)
		if err != nil || len(list.Records) != 1 || list.Records[0].Node != "n1" || list.Silent["n2"] == "" {
			t.Errorf("without n2: %+v, %v", list, err)
		}
	})
}

// All writers of the audit log share one syslog connection.
func TestAuditLogSharesOneSyslogConnection(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "log")
	system, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer system.Close()
	h := &Host{Node: &config.Node{Name: "n1", LogDir: t.TempDir(), Audit: config.AuditSyslog}, Log: slog.New(slog.DiscardHandler), SystemLog: socket}
	first := h.AuditLog()
	defer h.audit.Close()
	if h.AuditLog() != first {
		t.Error("the second call made another writer")
	}
	first.Info("a request")
	b := make([]byte, 1000)
	if err := system.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if n, err := system.Read(b); err != nil || !strings.Contains(string(b[:n]), "a request") {
		t.Errorf("the system's log got %q, %v", b[:n], err)
	}
}

// The next leader knows its predecessor's findings. A node accepts a report only from the leader.
func TestLeaderSharesVerificationFindings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1", "n2")
		n1, n2 := New(c.Member("n1"), Needs{Host: &Host{}}), New(c.Member("n2"), Needs{Host: &Host{}})
		c.Found(membertest.Definition("n1", "n2"))
		n1.verified = api.VerifyReport{Subject: "the leader's", Time: n1.Wall()}
		n1.shareVerification(t.Context())
		if n2.verified.Subject != "the leader's" {
			t.Errorf("n2 has %+v", n2.verified)
		}
		n2.verified = api.VerifyReport{Subject: "another's", Time: n2.Wall()}
		n2.shareVerification(t.Context())
		if n1.verified.Subject != "the leader's" {
			t.Errorf("n1 leads, and has taken %+v", n1.verified)
		}
	})
}
