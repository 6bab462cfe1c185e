package worker

import (
	"encoding/json"
	"errors"
	"fmt"
)

// Version is the newest version of orders that this build writes and understands. Raise it when an older clworker
// would carry out a new order wrongly, for example by ignoring a field that restricts it. Orders without a version come
// from daemons that had no clworker, and count as version 0.
const Version = 1

// ErrNewer means that an order comes from a newer daemon.
var ErrNewer = errors.New("clworker is older than the running daemon")

// A header holds the fields that all orders have in common.
type header struct {
	Version int `json:"order_version"`
}

// Encode returns an order, which must be a struct, as JSON with its version.
func Encode(order any) ([]byte, error) {
	data, err := json.Marshal(order)
	if err != nil {
		return nil, err
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(data, &fields); err != nil {
		return nil, err
	}
	fields["order_version"] = fmt.Append(nil, Version)
	return json.Marshal(fields)
}

// Decode reads the next order. On ErrNewer, order holds the fields that could be read, which is enough to know how to
// report the refusal.
func Decode(in *json.Decoder, order any) error {
	var raw json.RawMessage
	var h header
	if in.Decode(&raw) != nil || json.Unmarshal(raw, &h) != nil {
		return errors.New("only clstrmgrd starts this command, with an order on its standard input")
	}
	err := json.Unmarshal(raw, order)
	if h.Version > Version {
		return fmt.Errorf("%w: it knows orders up to version %d, and this one has version %d. "+
			"Restart the daemon if Holdfast was downgraded, or else install the package holdfast again",
			ErrNewer, Version, h.Version)
	}
	if err != nil {
		return fmt.Errorf("the order cannot be read: %w", err)
	}
	return nil
}
