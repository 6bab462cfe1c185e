package notify

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestContactIsFailingUntilMessageIsDelivered(t *testing.T) {
	for name, retry := range map[string]int{"the message waits": 0, "the message was given up": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := trio(t, cluster.Method{Name: "ops", Type: cluster.MethodNotify, Contacts: []string{"x@e", "y@e"}, Retry: retry})
				defer w.close()
				refuse := func(who string) {
					w.mu.Lock()
					defer w.mu.Unlock()
					w.fail = func(contact string, _ *Message) error {
						if contact == who {
							return fmt.Errorf("%w: no such user", ErrRefused)
						}
						return nil
					}
				}
				failures := func(after time.Duration) []Failure {
					time.Sleep(after)
					w.mu.Lock()
					defer w.mu.Unlock()
					return w.failures
				}
				refuse("x@e")
				w.happens("node_dead", "n1", "")
				for _, leader := range []string{"a", "b"} {
					w.lead(leader)
					f := failures(10 * time.Minute)
					if len(f) != 1 || f[0].Contact != "x@e" || !strings.Contains(f[0].Why, "no such user") || f[0].Retried != (retry == 0) {
						t.Errorf("under %s: %+v", leader, f)
					}
				}
				refuse("")
				if err := w.dispatchers["b"].Test(w.def, "ops", "test-1", "root"); err != nil {
					t.Fatal(err)
				}
				if f := failures(time.Second); len(f) != 0 {
					t.Errorf("after the repair: %+v", f)
				}
			})
		})
	}
}
