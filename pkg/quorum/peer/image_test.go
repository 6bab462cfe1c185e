package peer

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// Image requests are unauthenticated until they are read, so only a few may make the node wait and reserve memory. A
// rescue system gets its image once they are gone.
func TestUnauthenticatedImageRequestsAreBounded(t *testing.T) {
	onLAN(t, nil, func(t *testing.T, c *cluster) {
		c.peers["n1"].Close()
		c.start("n1", func(cfg *Config) {
			cfg.Image = func(_ context.Context, _ string, body []byte, w io.Writer) error {
				if string(body) != "secret" {
					return errors.New("unknown")
				}
				_, err := io.WriteString(w, "the image")
				return err
			}
		})
		address, closed := c.lan.Host("n1").Address("net1", port), make(chan bool, 3*maxJoining)
		for range 3 * maxJoining {
			raw, err := c.lan.Host("evil").Dial(t.Context(), address)
			if err != nil {
				t.Fatal(err)
			}
			conn := tls.Client(raw, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{ProtoImage}})
			if err := conn.Handshake(); err != nil {
				t.Fatal(err)
			}
			go func() {
				defer raw.Close()
				_, _ = conn.Write(binary.BigEndian.AppendUint32(nil, maxJoinFrame))
				_, _ = conn.Read(make([]byte, 1))
				closed <- true
			}()
			synctest.Wait()
		}
		if open := 3*maxJoining - len(closed); open > maxJoining {
			t.Errorf("%d strangers hold memory at once", open)
		}
		time.Sleep(joinReadTimeout)
		synctest.Wait()
		if len(closed) != 3*maxJoining {
			t.Errorf("%d of %d connections have ended", len(closed), 3*maxJoining)
		}
		n1 := c.ids["n1"]
		text, _ := identity.NewToken(n1.ClusterName, n1.ClusterUUID, n1.CAFingerprint(), []string{address}, "n4")
		token, err := identity.ParseToken(text)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := OpenImage(t.Context(), token, []byte("guess"), c.lan.Host("n4").Dial); err == nil {
			t.Error("a wrong secret gets the image")
		}
		r, err := OpenImage(t.Context(), token, []byte("secret"), c.lan.Host("n4").Dial)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		if got, err := io.ReadAll(r); err != nil || string(got) != "the image" {
			t.Errorf("%q %v", got, err)
		}
	})
}
