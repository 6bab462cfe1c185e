package server

import (
	"encoding/json"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/config"
	"github.com/holdfast-ha/holdfast/pkg/scrub"
)

// marshal encodes everything that the server sends, masking secrets in its messages.
func marshal(answer any) ([]byte, error) {
	b, err := json.Marshal(answer)
	return scrub.JSON(b), err
}

// withoutSecrets masks an answer for callers that may see a definition but not its secrets.
func withoutSecrets(answer any) (any, error) {
	switch a := answer.(type) {
	case api.Definition:
		return masked(a)
	case api.SnapshotText:
		d, err := masked(api.Definition{YAML: a.YAML})
		a.YAML = d.YAML
		return a, err
	}
	return answer, nil
}

// masked returns the definition with its secrets masked.
func masked(text api.Definition) (api.Definition, error) {
	d, err := config.DecodeCluster("the active definition", []byte(text.YAML))
	if err != nil {
		return api.Definition{}, fmt.Errorf("mask the secrets of the definition: %w", err)
	}
	hiding, found := d.Masked()
	if !found {
		return text, nil
	}
	y, err := config.EncodeCluster(hiding)
	if err != nil {
		return api.Definition{}, fmt.Errorf("mask the secrets of the definition: %w", err)
	}
	text.YAML = string(y)
	return text, nil
}
