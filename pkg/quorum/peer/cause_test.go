package peer

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/model/problem/problemtest"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

func TestKindOfFailureCrossesEachWay(t *testing.T) {
	defer problemtest.Garble()()
	for sent, want := range map[error]bool{problem.ImageMarked: true, errors.New("it is marked as damaged"): false, io.EOF: false} {
		onLAN(t, nil, func(t *testing.T, c *cluster) {
			refuse := func(context.Context, string, []byte) ([]byte, error) { return nil, sent }
			c.peers["n1"].Close()
			c.start("n1", func(cfg *Config) {
				cfg.Join, cfg.Image = refuse, func(context.Context, string, []byte, io.Writer) error { return sent }
			})
			c.peers["n1"].Handle("refuse", refuse)
			n1 := c.ids["n1"]
			text, _ := identity.NewToken(n1.ClusterName, n1.ClusterUUID, n1.CAFingerprint(), c.lan.Host("n1").Addresses(port), "n4")
			token, err := identity.ParseToken(text)
			if err != nil {
				t.Fatal(err)
			}
			got, began := map[string]error{}, time.Now()
			_, got["call"] = c.call("n2", "n1", "refuse", nil, time.Second)
			_, got["own call"] = c.call("n1", "n1", "refuse", nil, time.Second)
			_, got["join"] = AskToJoin(t.Context(), token, nil, c.lan.Host("n4").Dial)
			_, got["image"] = OpenImage(t.Context(), token, nil, c.lan.Host("n4").Dial)
			for way, err := range got {
				remote, ok := errors.AsType[*RemoteError](err)
				if !ok || errors.Is(err, problem.ImageMarked) != want || remote.Cause != problem.CodeOf(sent) || !strings.HasSuffix(remote.Text, sent.Error()) {
					t.Errorf("%s: %q arrived as %#v", way, sent, remote)
				}
			}
			if _, err := c.call("n2", "n1", "fail", nil, time.Second); problem.CodeOf(err) != "" || time.Since(began) > time.Second {
				t.Errorf("the next failure has the code %q, after %v", problem.CodeOf(err), time.Since(began))
			}
		})
	}
}
