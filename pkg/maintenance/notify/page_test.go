package notify

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// docs/tasks/notifications.md shows a message as it is sent.
func TestDocumentedMessageMatchesRealOne(t *testing.T) {
	page, err := os.ReadFile("../../../docs/tasks/notifications.md")
	if err != nil {
		t.Fatal(err)
	}
	_, shown, _ := strings.Cut(string(page), "```\nSubject: ")
	shown, _, _ = strings.Cut(shown, "```")
	subject, text, ok := strings.Cut(shown, "\n\n")
	if !ok {
		t.Fatal("the page shows no message")
	}
	h := cluster.FindHappening("node_dead")
	m := Message{Cluster: "demo", ClusterID: "2b695bc5-...", Event: h.Name, EventID: 22, Severity: h.Severity, Node: "node1", At: time.Date(2026, 11, 23, 3, 8, 18, 0, time.UTC),
		Reason: "incarnation 1 of node node1 is dead: proof fenced: fence device power switched node node1 off ...", Advice: h.AdviceFor("node1", ""), Note: "call 4711",
		By: "node2", Method: "ops"}
	if m.Text() != text {
		t.Errorf("the page shows\n%s\nand this is sent:\n%s", text, m.Text())
	}
	if begin := strings.TrimSuffix(subject, "..."); !strings.HasPrefix(m.Subject(), begin) {
		t.Errorf("the page shows the subject\n%s\nand this is sent:\n%s", subject, m.Subject())
	}
}
