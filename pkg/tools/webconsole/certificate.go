package webconsole

import (
	"crypto/tls"
	"fmt"
	"sync"
	"time"
)

// A Certificate is the site's own certificate, which browsers trust. Its files are reread periodically, so that a
// renewal needs no restart.
type Certificate struct {
	file, keyFile string
	warn          func(error)

	mu   sync.Mutex
	good *tls.Certificate
	read time.Time
}

// ReadCertificate reads a certificate and its key (PEM). It calls warn if the files cannot be read later.
func ReadCertificate(file, keyFile string, warn func(error)) (*Certificate, error) {
	c := &Certificate{file: file, keyFile: keyFile, warn: warn}
	if err := c.load(); err != nil {
		return nil, err
	}
	return c, nil
}

func (c *Certificate) load() error {
	c.read = time.Now()
	pair, err := tls.LoadX509KeyPair(c.file, c.keyFile)
	if err != nil {
		return fmt.Errorf("cannot use the certificate %s with the key %s: %w. "+
			"Both must be PEM files that this user can read", c.file, c.keyFile, err)
	}
	c.good = &pair
	return nil
}

// current keeps the last good pair, because a renewal may have replaced only one of the files so far.
func (c *Certificate) current(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.read) > time.Minute {
		if err := c.load(); err != nil {
			c.warn(err)
		}
	}
	return c.good, nil
}
