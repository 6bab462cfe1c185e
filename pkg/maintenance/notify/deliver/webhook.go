package deliver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/notify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

const maxAnswer = 4 << 10

// post sends the message to a web server.
func post(ctx context.Context, m *cluster.Method, msg *notify.Message, now time.Time) error {
	target, secretURL := m.Contacts[0], ""
	if strings.HasPrefix(target, "/") {
		text, err := notify.ReadSecret(target)
		if err != nil {
			return err
		}
		if !strings.HasPrefix(text, "https://") && !strings.HasPrefix(text, "http://") {
			return fmt.Errorf("the file %s has no URL", target)
		}
		target, secretURL = text, text
	}
	key := ""
	if m.SecretFile != "" {
		var err error
		if key, err = notify.ReadSecret(m.SecretFile); err != nil {
			return err
		}
	}
	config, err := tlsConfig(m.CAFile, "")
	if err != nil {
		return err
	}
	body, err := json.Marshal(struct {
		*notify.Message
		Text    string `json:"text"` // shown by chat services
		Summary string `json:"summary"`
	}{msg, msg.Subject() + "\n" + msg.Text(), msg.Subject()})
	if err != nil {
		return fmt.Errorf("write the message: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, target, bytes.NewReader(body))
	if err != nil {
		return errors.New(conceal("the URL cannot be used: "+bare(err).Error(), secretURL))
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "Holdfast")
	req.Header.Set(notify.HeaderID, msg.ID)
	if key != "" {
		req.Header.Set(notify.HeaderSignature, notify.Sign(key, now, body))
	}
	transport := &http.Transport{TLSClientConfig: config, Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answer, err := client.Do(req)
	if err != nil {
		return errors.New(conceal(bare(err).Error(), secretURL))
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	return judge(answer.StatusCode, conceal(string(text), secretURL))
}

// judge turns a web server's answer into an error, or nil for 2xx.
func judge(status int, text string) error {
	said := fmt.Sprintf("the web server answered %d %s", status, http.StatusText(status))
	if t := oneLine(text); t != "" {
		said += ": " + phrase.ShortenMiddle(t, 120)
	}
	switch {
	case status >= 200 && status < 300:
		return nil
	case status >= 400 && status < 500 && status != http.StatusRequestTimeout && status != http.StatusTooEarly && status != http.StatusTooManyRequests:
		return fmt.Errorf("%w: %s", notify.ErrRefused, said)
	}
	return errors.New(said)
}

// bare removes the URL from an error, because the URL may be a secret.
func bare(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		return u.Err
	}
	return err
}

// oneLine joins the words of a text, and drops control characters.
func oneLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " ")
}
