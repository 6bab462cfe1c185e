package peer

import (
	"errors"
	"net"
	"os"
	"sync"
	"testing"
	"time"
)

// A reader that waits for its disk keeps its connection, in both directions. Testing this needs real TCP.
func TestStreamSurvivesPausedReader(t *testing.T) {
	c := newCluster(t, nil, "n1", "n2")
	defer c.peers["n1"].Close()
	defer c.peers["n2"].Close()
	listener := c.peers["n2"].Listener(ProtoBulk)
	near, err := c.peers["n1"].Dial(t.Context(), "n2", ProtoBulk)
	if err != nil {
		t.Fatal(err)
	}
	far, err := listener.Accept()
	if err != nil || PeerOf(far) != "n1" {
		t.Fatal(far, err)
	}
	var writers sync.WaitGroup
	for _, c := range []net.Conn{near, far} { // nothing reads, and the data exceeds the kernel's buffers
		writers.Go(func() {
			c.SetWriteDeadline(time.Now().Add(3 * userTimeout))
			if n, err := c.Write(make([]byte, 128<<20)); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("the connection ended after %d bytes: %v", n, err)
			}
		})
	}
	writers.Wait()
}
