package powervs

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	tries     = 4        // of one call
	maxAnswer = 32 << 20 // the list of a large workspace
)

// A client calls the API for one workspace.
type client struct {
	*options
	http      *http.Client
	token     accessToken
	secrets   []string
	notBefore time.Time // as the API has asked with Retry-After
}

func newClient(o *options) *client {
	c := &client{options: o, token: o.savedToken()}
	c.secrets = []string{o.key, url.QueryEscape(o.key), c.token.Text}
	c.http = &http.Client{
		Timeout:   o.answerTimeout,
		Transport: &http.Transport{Proxy: http.ProxyURL(o.proxy), TLSClientConfig: &tls.Config{RootCAs: o.roots, MinVersion: tls.VersionTLS12}},
		// Following a redirect would send the key to another address.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return c
}

// conceal flattens a message to one line and removes the key and the tokens, which a server may quote.
func (c *client) conceal(text string) string {
	for _, s := range c.secrets {
		if s != "" {
			text = strings.ReplaceAll(text, s, "***")
		}
	}
	return strings.Join(strings.Fields(text), " ")
}

func (c *client) instance(ctx context.Context) (instance, error) {
	var i instance
	err := c.call(ctx, http.MethodGet, "/"+c.plug, "", &i)
	if err == nil && !strings.EqualFold(i.ID, c.plug) {
		err = errors.New("the answer is not about this instance")
	}
	if err != nil {
		return instance{}, fmt.Errorf("ask for instance %s: %w", c.plug, err)
	}
	return i, nil
}

func (c *client) instances(ctx context.Context) ([]instance, error) {
	var list struct {
		All []instance `json:"pvmInstances"`
	}
	if err := c.call(ctx, http.MethodGet, "", "", &list); err != nil {
		return nil, fmt.Errorf("list the instances of workspace %s: %w", c.workspace, err)
	}
	return list.All, nil
}

func (c *client) order(ctx context.Context, action string) error {
	if err := c.call(ctx, http.MethodPost, "/"+c.plug+"/action", `{"action":"`+action+`"}`, nil); err != nil {
		return fmt.Errorf("order %s: %w", action, err)
	}
	return nil
}

// call calls the API, retrying after transient failures. Repeating an order is harmless, because it names a target
// state.
func (c *client) call(ctx context.Context, method, path, body string, answer any) (err error) {
	address := c.apiURL + "/pcloud/v1/cloud-instances/" + c.workspace + "/pvm-instances" + path
	renewed, pause := false, time.Duration(0)
	for try := range tries {
		wait := max(pause, time.Until(c.notBefore))
		if end, ok := ctx.Deadline(); ok && err != nil && time.Until(end) < wait {
			return err
		}
		if ended := sleep.For(ctx, wait); ended != nil {
			return cmp.Or(err, ended)
		}
		pause = c.poll / 4 << try
		old := c.token.valid()
		if err = c.authorise(ctx); err == nil {
			header := http.Header{"Authorization": {"Bearer " + c.token.Text}, "Crn": {c.crn}, "Content-Type": {"application/json"}}
			err = c.send(ctx, method, address, header, body, answer)
		}
		r, refused := errors.AsType[*refusal](err)
		switch {
		case refused && r.denied() && old && !renewed: // the token was revoked, or this machine's clock is wrong
			c.token, renewed, pause = accessToken{}, true, 0
		case err == nil || lasting(err) || refused && !r.passing():
			return err
		}
	}
	return err
}

// send makes one request.
func (c *client) send(ctx context.Context, method, address string, header http.Header, body string, answer any) error {
	req, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header = header
	req.Header.Set("Accept", "application/json")
	req.Header.Set("User-Agent", "Holdfast")
	res, err := c.http.Do(req)
	if err != nil {
		return fmt.Errorf("%s: %w", req.URL.Host, errors.Unwrap(err))
	}
	defer res.Body.Close()
	text, err := io.ReadAll(io.LimitReader(res.Body, maxAnswer))
	if res.StatusCode/100 != 2 {
		if seconds, err := strconv.ParseUint(res.Header.Get("Retry-After"), 10, 16); err == nil {
			c.notBefore = time.Now().Add(time.Duration(seconds) * time.Second)
		}
		return refusalOf(res, text)
	}
	if err == nil && answer != nil {
		err = json.Unmarshal(text, answer)
	}
	if err != nil {
		return fmt.Errorf("the answer of %s cannot be read: %w", req.URL.Host, err)
	}
	return nil
}

// A refusal is an answer with a status of failure.
type refusal struct {
	status int
	text   string
}

func refusalOf(res *http.Response, body []byte) *refusal {
	var said struct { // Power Virtual Server uses the first two fields, the identity service the third
		Description string `json:"description"`
		Error       string `json:"error"`
		Message     string `json:"errorMessage"`
	}
	_ = json.Unmarshal(body, &said) // a gateway answers in HTML
	r := &refusal{res.StatusCode, res.Request.URL.Host + " answers " + res.Status}
	if why := cmp.Or(said.Description, said.Message, said.Error); why != "" {
		r.text += ": " + why
	}
	return r
}

func (r *refusal) Error() string { return r.text }

func (r *refusal) denied() bool {
	return r.status == http.StatusUnauthorized || r.status == http.StatusForbidden
}

// passing reports whether the failure is transient: the service is overloaded or down.
func (r *refusal) passing() bool {
	return r.status == http.StatusTooManyRequests || r.status == http.StatusRequestTimeout || r.status >= 500
}

// lasting reports whether an error needs an administrator. A refused action does not, because the instance may just be
// busy.
func lasting(err error) bool {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	r, refused := errors.AsType[*refusal](err)
	return untrusted || refused && (r.denied() || r.status == http.StatusNotFound)
}
