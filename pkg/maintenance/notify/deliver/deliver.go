// Package deliver implements `clworker notify`, which makes one attempt to send a mail or call a webhook. The daemon
// keeps the queue and retries (package notify).
package deliver

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/notify"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Work reads an order, sends its message, and writes the result. It reads passwords and keys from their files itself.
func Work(ctx context.Context, in io.Reader, out io.Writer) error {
	var o notify.Order
	if err := worker.Decode(json.NewDecoder(in), &o); err != nil {
		return err
	}
	for name, value := range o.Env { // net/http and crypto/x509 read them on first use
		if err := os.Setenv(name, value); err != nil {
			return err
		}
	}
	var result notify.Result
	if err := send(ctx, &o.Method, o.Contact, &o.Message, time.Now()); err != nil {
		result = notify.Result{Error: err.Error(), Refused: errors.Is(err, notify.ErrRefused)}
	}
	return json.NewEncoder(out).Encode(result)
}

// send takes at most the method's TIMEOUT. Its error contains no secret.
func send(ctx context.Context, m *cluster.Method, contact string, msg *notify.Message, now time.Time) error {
	return notify.Within(ctx, m, func(ctx context.Context) error {
		switch {
		case m.Via() == cluster.ViaMail:
			return sendMail(ctx, m, contact, msg, notify.Timeout(m))
		case m.Via() == cluster.ViaWebhook && len(m.Contacts) > 0:
			return post(ctx, m, msg, now)
		}
		return fmt.Errorf("the method %q sends neither mail nor a webhook", m.Name)
	})
}

// conceal removes a secret from a text.
func conceal(text, secret string) string {
	if secret == "" {
		return text
	}
	return strings.ReplaceAll(text, secret, "***")
}

// tlsConfig verifies servers against the certificates in file, or else against the system's.
func tlsConfig(file, host string) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: host}
	if file == "" {
		return c, nil
	}
	pem, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the certificates: %w", err)
	}
	c.RootCAs = x509.NewCertPool()
	if !c.RootCAs.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("the file %s has no certificate (PEM)", file)
	}
	return c, nil
}
