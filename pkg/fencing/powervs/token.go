package powervs

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// An accessToken is issued by IBM's identity service in exchange for the API key, and is valid for an hour. The cluster
// polls the status while a node is silent, so the token is cached in a file. That saves a round trip, conserves the
// service's rate limit and bridges short outages of the service.
type accessToken struct {
	Text    string    `json:"access_token"`
	Expires time.Time `json:"expires"`
}

func (t accessToken) valid() bool { return t.Text != "" && time.Now().Before(t.Expires) }

// authorise makes sure that the client has a valid token.
func (c *client) authorise(ctx context.Context) error {
	if c.token.valid() {
		return nil
	}
	form := url.Values{"grant_type": {"urn:ibm:params:oauth:grant-type:apikey"}, "apikey": {c.key}}
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	var answer struct {
		Text    string `json:"access_token"`
		Seconds int64  `json:"expires_in"`
	}
	err := c.send(ctx, http.MethodPost, c.iamURL+"/identity/token", header, form.Encode(), &answer)
	if r, ok := errors.AsType[*refusal](err); ok && r.status == http.StatusBadRequest {
		r.status = http.StatusForbidden // this is how the service answers a wrong key; retrying does not help
	}
	if err == nil && answer.Text == "" {
		err = errors.New("the answer has none")
	}
	if err != nil {
		return fmt.Errorf("exchange the API key for an access token: %w", err)
	}
	life := time.Duration(answer.Seconds) * time.Second
	c.token = accessToken{answer.Text, time.Now().Add(life - life/10)}
	c.secrets = append(c.secrets, answer.Text)
	c.saveToken()
	return nil
}

func (o *options) tokenFile() string {
	sum := sha256.Sum256([]byte(o.iamURL + " " + o.key))
	return filepath.Join(o.cacheDir, fmt.Sprintf("powervs-%x.token", sum[:8]))
}

// savedToken returns the token of an earlier call, or an invalid one.
func (o *options) savedToken() (t accessToken) {
	if text, err := readPrivate(o.tokenFile()); o.cacheDir == "" || err != nil || json.Unmarshal(text, &t) != nil {
		return accessToken{}
	}
	return t
}

// saveToken caches the token. If that fails, for example on a full disk, the next call gets its own token.
func (c *client) saveToken() {
	if c.cacheDir == "" {
		return
	}
	f, err := os.CreateTemp(c.cacheDir, "powervs-*.new") // mode 600
	if err != nil {
		return
	}
	if errors.Join(json.NewEncoder(f).Encode(c.token), f.Close()) != nil || os.Rename(f.Name(), c.tokenFile()) != nil {
		_ = os.Remove(f.Name())
	}
}

// readPrivate reads a small file that only this user can read and write. Its errors do not include the path.
func readPrivate(path string) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe at this path must not block a fencing
	if err != nil {
		return nil, errors.Unwrap(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Unwrap(err)
	}
	if st, ok := info.Sys().(*syscall.Stat_t); !ok || int(st.Uid) != os.Geteuid() || !info.Mode().IsRegular() || info.Mode().Perm()&0o077 != 0 {
		return nil, errors.New("it must be a file of root with mode 600")
	}
	return io.ReadAll(io.LimitReader(f, 64<<10))
}
