package standin

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

// Install links the stand-ins in dir to the program clmgr, and removes the sockets of earlier daemons. Only root can
// enter dir, so the database's own commands do not find them in their PATH.
func Install(dir, clmgr string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	old, _ := filepath.Glob(filepath.Join(dir, "*.sock"))
	for _, socket := range old {
		_ = os.Remove(socket)
	}
	for _, name := range append([]string{Sleep}, Pacemaker...) {
		link := filepath.Join(dir, name)
		if target, _ := os.Readlink(link); target == clmgr {
			continue
		}
		_ = os.Remove(link)
		if err := os.Symlink(clmgr, link); err != nil {
			return err
		}
	}
	return nil
}

// During calls run with the variables that lead an agent to the stand-ins in dir, and answers their calls until run
// returns. The first call that cannot be answered cancels run's context, and is returned as the error.
func During(ctx context.Context, dir string, c Cluster, run func(ctx context.Context, env []string)) error {
	for _, name := range Pacemaker { // past a broken link, the agent's shell would find the real command
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("the stand-in for %s is missing: %w", name, err)
		}
	}
	socket := filepath.Join(dir, rand.Text()+".sock")
	var l *net.UnixListener
	err := withShortPath(socket, func(path string) (err error) {
		l, err = net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
		return err
	})
	if err != nil {
		return fmt.Errorf("listen for the agent's calls: %w", err)
	}
	l.SetUnlinkOnClose(false)
	defer os.Remove(socket)

	ctx, cancel := context.WithCancelCause(ctx)
	var calls sync.WaitGroup
	calls.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				cancel(&unanswered{fmt.Errorf("accept the agent's call: %w", err)})
				return
			}
			calls.Go(func() {
				if err := serve(ctx, conn, c); err != nil {
					cancel(&unanswered{err})
				}
				conn.Close() // only now, because the caller then kills the action without a reason
			})
		}
	})
	run(ctx, []string{socketVariable + "=" + socket, "HA_SBIN_DIR=" + dir, "PATH=" + dir + ":/usr/sbin:/usr/bin:/sbin:/bin"})
	cancel(nil)
	l.Close()
	calls.Wait()
	if u, ok := errors.AsType[*unanswered](context.Cause(ctx)); ok {
		return u.error
	}
	return nil
}

// unanswered tells a call's failure from the end of the caller's context.
type unanswered struct{ error }

func serve(ctx context.Context, conn net.Conn, c Cluster) error {
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	var argv []string
	if err := json.NewDecoder(conn).Decode(&argv); err != nil || len(argv) == 0 {
		return nil // the agent has killed its own call
	}
	reply, err := Answer(ctx, c, argv)
	if err != nil {
		return fmt.Errorf("the agent called %q: %w", strings.Join(argv, " "), err)
	}
	_ = json.NewEncoder(conn).Encode(reply) // likewise
	return nil
}
