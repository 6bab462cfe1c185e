//go:build linux

package e2e

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/notify"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/notify/notifytest"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// The receivers run as a separate process next to the nodes. It is this test binary, with the certificate and its key
// in the environment.
const (
	receiverEnv    = "HOLDFAST_TEST_RECEIVER"
	receiverKeyEnv = "HOLDFAST_TEST_RECEIVER_KEY"
	mailPassword   = "s3cret-of-the-mail-server"
	hookKey        = "s3cret-of-the-webhook"
)

// received is one record that the receivers write, as a line of JSON.
type received struct {
	Letter *notifytest.Letter `json:"letter,omitempty"`
	Post   *notifytest.Post   `json:"post,omitempty"`
	Ready  bool               `json:"ready,omitempty"`
}

// receive runs the receivers' process: a mail server with STARTTLS on 2525, and a web server with TLS on 8443.
func receive() int {
	pair, err := tls.X509KeyPair([]byte(os.Getenv(receiverEnv)), []byte(os.Getenv(receiverKeyEnv)))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	config := &tls.Config{Certificates: []tls.Certificate{pair}}
	var mu sync.Mutex
	out := json.NewEncoder(os.Stdout)
	say := func(r received) {
		mu.Lock()
		defer mu.Unlock()
		_ = out.Encode(r)
	}
	letters, err := net.Listen("tcp", ":2525")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	posts, err := tls.Listen("tcp", ":8443", config)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	mail := &notifytest.MailServer{TLS: config, User: "cluster", Password: mailPassword, Took: func(l notifytest.Letter) { say(received{Letter: &l}) }}
	go mail.Serve(letters)
	say(received{Ready: true})
	web := &http.Server{ReadHeaderTimeout: time.Minute, Handler: &notifytest.Receiver{Status: func(p notifytest.Post) int {
		say(received{Post: &p})
		return http.StatusOK
	}}}
	fmt.Fprintln(os.Stderr, web.Serve(posts))
	return 1
}

// receivers holds the process and its output.
type receivers struct {
	w         *world
	cert, key []byte
	stop      func()

	mu  sync.Mutex
	got []received
}

// begin starts the process, and waits until it listens.
func (r *receivers) begin() {
	r.w.t.Helper()
	exe, err := os.Executable()
	check(r.w.t, err)
	in, out, err := os.Pipe()
	check(r.w.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		_, err := lab.Client{Dir: r.w.Dir}.Exec(ctx, lab.ClientNode, []string{exe}, lab.ExecOptions{Stdout: out, Stderr: os.Stderr,
			Env: []string{receiverEnv + "=" + string(r.cert), receiverKeyEnv + "=" + string(r.key)}})
		if err != nil && ctx.Err() == nil {
			fmt.Fprintln(os.Stderr, "the receivers:", err)
		}
		_ = out.Close()
	}()
	ready := make(chan struct{})
	go func() {
		defer close(done)
		defer in.Close()
		s := bufio.NewScanner(in)
		s.Buffer(nil, 1<<20)
		for s.Scan() {
			var one received
			if json.Unmarshal(s.Bytes(), &one) != nil {
				continue
			}
			if one.Ready {
				close(ready)
				continue
			}
			r.mu.Lock()
			r.got = append(r.got, one)
			r.mu.Unlock()
		}
	}()
	r.stop = func() { cancel(); <-done }
	select {
	case <-ready:
	case <-done:
		r.w.t.Fatal("the receivers have ended")
	case <-time.After(patience):
		r.w.t.Fatal("the receivers do not listen")
	}
}

// told finds the mail and the webhook call for an event.
func (r *receivers) told(event, node string) (mail *notifytest.Letter, post *notify.Message, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, x := range r.got {
		if l := x.Letter; l != nil && strings.Contains(l.Data, "X-Holdfast-Event: "+event+"\r\n") && strings.Contains(l.Data, node) {
			mail = l
		}
		if p := x.Post; p != nil {
			m := &notify.Message{}
			if json.Unmarshal(p.Body, m) != nil || m.Event != event || m.Node != node {
				continue
			}
			post = m
			stamp, _, _ := strings.Cut(strings.TrimPrefix(p.Header.Get(notify.HeaderSignature), "t="), ",")
			var seconds int64
			if _, e := fmt.Sscan(stamp, &seconds); e != nil || notify.Sign(hookKey, time.Unix(seconds, 0), p.Body) != p.Header.Get(notify.HeaderSignature) {
				err = errors.Join(err, fmt.Errorf("the signature %q is wrong", p.Header.Get(notify.HeaderSignature)))
			}
		}
	}
	return mail, post, err
}

const tellScript = `#!/bin/sh
echo "$HOLDFAST_NODE tells $HOLDFAST_EVENT $HOLDFAST_EVENT_NODE $HOLDFAST_GROUP $HOLDFAST_SEVERITY" >>/shared/told.log
`

// A test notification reaches a mail server and a webhook. Then both go down, an event occurs, and the sending node
// dies. The next sender delivers everything once they are back. No secret is shown anywhere.
func TestNotifications(t *testing.T) {
	long(t)
	t.Parallel()
	const host = "10.77.1.254" // the client's address
	cert, key, err := notifytest.Certificate(host)
	check(t, err)
	w := begin(t, setup{fence: true, share: map[string]string{"ca.pem": string(cert), "password": mailPassword + "\n", "hook.key": hookKey + "\n", "tell.sh": tellScript},
		more: fmt.Sprintf(`methods:
  - {name: ops, type: notify, contacts: [ops@example.com], server: "%s:2525", from: cluster@example.com, user: cluster, secret_file: /run/password, ca_file: /run/ca.pem,
     text: "call 112", timeout: 5s}
  - {name: hook, type: notify, contacts: ["https://%s:8443/hook"], secret_file: /run/hook.key, ca_file: /run/ca.pem, timeout: 5s,
     events: [external_resource_state_change, node_dead]}
  - {name: prog, type: notify, file: /run/tell.sh, events: [rg_move_complete], groups: [%s]}
`, host, host, group)})
	for _, n := range w.nodes {
		w.must(n, "install", "-m", "600", "/shared/password", "/shared/hook.key", "/run/")
		w.must(n, "install", "-m", "644", "/shared/ca.pem", "/run/")
		w.must(n, "install", "-m", "755", "/shared/tell.sh", "/run/")
	}
	r := &receivers{w: w, cert: cert, key: key}
	r.begin()
	t.Cleanup(func() { r.stop() })
	w.whole()
	for _, m := range []string{"ops", "hook", "prog"} {
		t.Log(w.clmgr(w.other(w.leader()), "test", "method", m))
	}
	w.refused("node1", 2, []string{"did you mean", "hook"}, "test", "method", "hooks")

	r.stop() // both receivers go down
	since := w.lastEvent()
	at := w.online(group)
	teller := w.leader()
	target := w.other(at, teller)
	w.clmgr(w.other(teller), "move", "resource_group", group, "NODE="+target)
	w.await("the teller has tried in vain", func() string {
		if text := w.run(w.other(teller), program("clmgr"), "query", "notification", "hook").Stdout; !strings.Contains(text, "waiting") || !strings.Contains(text, "refused") {
			return text
		}
		return ""
	})
	check(t, w.Crash(w.ctx(), teller))
	w.happened(since, "node_dead", teller)
	r.begin()
	w.await("all of it is told", func() string {
		letter, post, err := r.told("node_dead", teller)
		_, moved, err2 := r.told("external_resource_state_change", target)
		if moved == nil {
			_, moved, err2 = r.told("external_resource_state_change", "")
		}
		check(t, errors.Join(err, err2))
		if letter == nil || post == nil || moved == nil {
			return fmt.Sprintf("letter %v, post %v, moved %v\n%s", letter != nil, post != nil, moved != nil, w.run(w.other(teller), program("clmgr"), "query", "notification").Stdout)
		}
		// The teller held no group, so its death is no error.
		for _, want := range []string{"is dead: proof ", "clRGinfo shows where", "Note:      call 112", "From: <cluster@example.com>", "Severity:  warning"} {
			if !strings.Contains(strings.ReplaceAll(letter.Data, "=\r\n", ""), want) {
				t.Errorf("%q is missing in\n%s", want, letter.Data)
			}
		}
		if !letter.TLS || letter.User != "cluster" || post.By == teller || post.Severity != "warning" || !strings.Contains(post.Reason, "is dead: proof ") {
			t.Errorf("%+v %+v", letter, post)
		}
		return ""
	})
	w.await("nothing waits any more, and the program has run", func() string {
		text := w.run(w.other(teller), program("clmgr"), "query", "notification").Stdout
		log, _ := os.ReadFile(w.SharedPath("told.log"))
		if strings.Contains(text, " waiting  ") || strings.Contains(text, "given up ") || !strings.Contains(string(log), "tells rg_move_complete "+target+" "+group+" info") {
			return text + string(log)
		}
		return ""
	})
	t.Log(w.clmgr(w.other(teller), "query", "notification"))
	for what, text := range map[string]string{"export": w.clmgr(w.other(teller), "export"), "query": w.clmgr(w.other(teller), "-v", "query", "method"),
		"book": w.must(w.other(teller), "cat", "/var/lib/holdfast/notifications.json"), "logs": w.run(w.other(teller), "grep", "-rh", "s3cret", "/var/log/holdfast").Stdout} {
		if strings.Contains(text, "s3cret") {
			t.Errorf("%s shows a secret:\n%s", what, text)
		}
	}
}
