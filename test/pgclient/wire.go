// Package pgclient is a PostgreSQL client for tests. It records each confirmed insert and each sight of a primary, and
// judges the record afterwards. It keeps its connection, so it is quick and cheap enough to run beside a lab.
package pgclient

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

const (
	protocol3      = 3 << 16
	connectTimeout = 300 * time.Millisecond
	maxMessage     = 1 << 20
)

// errRefused means that a statement has failed, and the connection can still be used.
var errRefused = errors.New("refused")

// A session is one connection as the user postgres, whom the server must trust.
type session struct {
	net.Conn
	in *bufio.Reader
}

func connect(address string) (*session, error) {
	c, err := net.DialTimeout("tcp", address, connectTimeout)
	if err != nil {
		return nil, err
	}
	s := &session{Conn: c, in: bufio.NewReader(c)}
	hello := append(binary.BigEndian.AppendUint32(nil, protocol3), "user\x00postgres\x00\x00"...)
	if _, err := s.exchange(nil, hello, 2*time.Second); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return s, nil
}

// query runs one statement, and returns the first column of its last row. It succeeds only if the server has completed
// the statement, including its commit.
func (s *session) query(sql string, limit time.Duration) (string, error) {
	return s.exchange([]byte{'Q'}, append([]byte(sql), 0), limit)
}

// exchange sends one message, and reads until the server is ready for the next.
func (s *session) exchange(kind, body []byte, limit time.Duration) (value string, err error) {
	if err := s.SetDeadline(time.Now().Add(limit)); err != nil {
		return "", err
	}
	if _, err := s.Write(append(binary.BigEndian.AppendUint32(kind, uint32(len(body)+4)), body...)); err != nil {
		return "", err
	}
	var refusal error
	for {
		var head [5]byte
		if _, err := io.ReadFull(s.in, head[:]); err != nil {
			return "", err
		}
		size := binary.BigEndian.Uint32(head[1:])
		if size < 4 || size > maxMessage {
			return "", fmt.Errorf("a message of %d bytes", size)
		}
		body := make([]byte, size-4)
		if _, err := io.ReadFull(s.in, body); err != nil {
			return "", err
		}
		switch {
		case head[0] == 'Z':
			return value, refusal
		case head[0] == 'E':
			refusal = fmt.Errorf("%w: %s", errRefused, bytes.ReplaceAll(body, []byte{0}, []byte{' '}))
		case head[0] == 'R' && !bytes.Equal(body, []byte{0, 0, 0, 0}):
			return "", errors.New("the server wants a password")
		case head[0] == 'D' && len(body) > 6:
			value = string(body[6:]) // after the number of columns and the first one's length
		}
	}
}
