package notify

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// ErrRefused is the cause when a receiver answers and rejects this message. Other messages may still get through.
var ErrRefused = errors.New("refused")

// An Order asks clworker to send one mail or webhook. As in package orders, the JSON keys must not change.
type Order struct {
	Method  cluster.Method `json:"method"`
	Contact string         `json:"contact,omitempty"`
	Message Message        `json:"message"`
	// Env has the daemon's settings for proxies and certificates. The URL of a proxy may hold a password.
	Env map[string]string `json:"env,omitempty"`
}

// A Result is clworker's answer to an Order.
type Result struct {
	Error   string `json:"error,omitempty"`
	Refused bool   `json:"refused,omitempty"`
}

// refusal is an error of clworker that has ErrRefused as its cause.
type refusal string

func (r refusal) Error() string      { return string(r) }
func (refusal) Is(target error) bool { return target == ErrRefused }

// networkVariables are the environment variables that Go's HTTP and TLS clients read.
var networkVariables = append([]string{"SSL_CERT_FILE", "SSL_CERT_DIR", "GODEBUG"}, executor.ProxyVariables...)

const (
	// maxWorkers bounds the processes that send at once. The queue sends only one message of each method at a time.
	maxWorkers = 8
	// startLimit is what clworker gets on top of the method's TIMEOUT, to start and to report.
	startLimit = 10 * time.Second
	// stuckPause is how long a process that cannot be killed counts against maxWorkers.
	stuckPause = 10 * time.Minute
)

// A Sender sends messages through clworker or a method's own program. It is safe for concurrent use.
type Sender struct {
	run     worker.Runner
	program func(ctx context.Context, method, path string, env []string) error
	workers chan struct{}
}

// NewSender creates a Sender. run starts clworker, and program runs a method's program with the given variables.
func NewSender(run worker.Runner, program func(ctx context.Context, method, path string, env []string) error) *Sender {
	return &Sender{run: run, program: program, workers: make(chan struct{}, maxWorkers)}
}

// Send tries once, within the method's TIMEOUT. An error says what failed, without any secret.
func (s *Sender) Send(ctx context.Context, m *cluster.Method, contact string, msg *Message) error {
	if via := m.Via(); via == cluster.ViaMail || via == cluster.ViaWebhook {
		return s.deliver(ctx, Order{Method: *m, Contact: contact, Message: *msg, Env: map[string]string{}})
	}
	return Within(ctx, m, func(ctx context.Context) error { return s.program(ctx, m.Name, m.File, environment(msg)) })
}

func (s *Sender) release() { <-s.workers }

func (s *Sender) deliver(ctx context.Context, o Order) error {
	select {
	case s.workers <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(Timeout(&o.Method)):
		return fmt.Errorf("not sent, because %d other messages are still being sent", maxWorkers)
	}
	for _, name := range networkVariables {
		if value, ok := os.LookupEnv(name); ok {
			o.Env[name] = value
		}
	}
	// Unrecorded, so that the alarm about a full state directory is still sent. clworker enforces its own timeout.
	c := executor.Command{Scope: executor.Scope{Kind: "notify", Name: o.Method.Name}, Op: "send", Args: []string{"notify"},
		Timeout: Timeout(&o.Method) + startLimit, Unrecorded: true}
	var result Result
	err := worker.Ask(ctx, s.run, c, o, &result)
	if errors.Is(err, executor.ErrStuck) {
		time.AfterFunc(stuckPause, s.release)
	} else {
		s.release()
	}
	switch {
	case err != nil:
		return err
	case result.Refused:
		return refusal(result.Error)
	case result.Error != "":
		return errors.New(result.Error)
	}
	return nil
}

// Timeout returns how long one attempt of a method may take.
func Timeout(m *cluster.Method) time.Duration {
	if m.Timeout <= 0 {
		return cluster.DefaultMethodTimeout
	}
	return m.Timeout
}

// Within calls send with the method's timeout. If that is exceeded, the error says so.
func Within(ctx context.Context, m *cluster.Method, send func(context.Context) error) error {
	limit := Timeout(m)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("not finished within %v", limit))
	defer cancel()
	err := send(ctx)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w: %s", context.Cause(ctx), err.Error())
	}
	return err
}

// environment returns the variables for a program. Their names are documented (docs/tasks/notifications.md).
func environment(msg *Message) []string {
	return []string{"HOLDFAST_CLUSTER=" + msg.Cluster, "HOLDFAST_EVENT=" + msg.Event, "HOLDFAST_EVENT_ID=" + strconv.FormatUint(msg.EventID, 10),
		"HOLDFAST_EVENT_NODE=" + msg.Node, "HOLDFAST_GROUP=" + msg.Group, "HOLDFAST_SEVERITY=" + string(msg.Severity), "HOLDFAST_SENTENCE=" + line(msg.Reason),
		"HOLDFAST_ADVICE=" + line(msg.Advice), "HOLDFAST_NOTE=" + line(msg.Note), "HOLDFAST_AT=" + msg.At.UTC().Format(time.RFC3339), "HOLDFAST_METHOD=" + msg.Method,
		"HOLDFAST_MESSAGE_ID=" + msg.ID, "HOLDFAST_SUBJECT=" + msg.Subject(), "HOLDFAST_TEXT=" + msg.Text()}
}

// The headers of a webhook.
const (
	HeaderID        = "X-Holdfast-Id"
	HeaderSignature = "X-Holdfast-Signature" // t=SECONDS,v1=HEX: HMAC-SHA256 over SECONDS, a dot and the body
)

// Sign returns the value of HeaderSignature.
func Sign(key string, at time.Time, body []byte) string {
	t := strconv.FormatInt(at.Unix(), 10)
	h := hmac.New(sha256.New, []byte(key))
	h.Write([]byte(t + "."))
	h.Write(body)
	return "t=" + t + ",v1=" + hex.EncodeToString(h.Sum(nil))
}

const maxSecret = 4 << 10

// CheckSecret returns an error if a file must not be used for a secret.
func CheckSecret(path string) error {
	_, err := ReadSecret(path)
	return err
}

// ReadSecret reads a file that belongs to root, or to the user of the daemon, and that nobody else can read. Only its first
// line counts.
func ReadSecret(path string) (string, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err != nil {
		return "", fmt.Errorf("read the secret: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", fmt.Errorf("read the secret: %w", err)
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	switch {
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("the secret %s is not a regular file", path)
	case info.Mode().Perm()&0o077 != 0:
		return "", fmt.Errorf("the secret %s can be read by others (mode %04o); fix: chmod 600 %s", path, info.Mode().Perm(), path)
	case !ok || int(st.Uid) != 0 && int(st.Uid) != os.Geteuid():
		return "", fmt.Errorf("the secret %s does not belong to root; fix: chown root %s", path, path)
	}
	b, err := io.ReadAll(io.LimitReader(f, maxSecret+1))
	if err != nil {
		return "", fmt.Errorf("read the secret: %w", err)
	}
	first, _, _ := strings.Cut(string(b), "\n")
	first = strings.TrimSpace(first)
	switch {
	case len(b) > maxSecret:
		return "", fmt.Errorf("the secret %s is larger than %d bytes", path, maxSecret)
	case first == "":
		return "", fmt.Errorf("the secret %s is empty", path)
	}
	return first, nil
}
