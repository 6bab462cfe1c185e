//go:build !linux

package postgres

import (
	"errors"
	"net"
)

func dialAs(rights, string, int) (*net.UnixConn, error) { return nil, errors.ErrUnsupported }
