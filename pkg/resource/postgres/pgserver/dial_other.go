//go:build !linux

package pgserver

import (
	"errors"
	"net"
)

func dialAs(rights, string, int) (*net.UnixConn, error) { return nil, errors.ErrUnsupported }
