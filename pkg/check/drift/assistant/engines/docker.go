package engines

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"
)

// Docker has two kinds of store, and only its daemon can read both.

const (
	docker = "docker"

	answerLimit = 2 * time.Second
	maxAnswer   = 8 << 20
)

// askDocker decodes the answer into v, and also returns its text.
func (n Node) askDocker(ctx context.Context, path string, v any) ([]byte, error) {
	if _, err := os.Lstat(n.Root + "/var/run/docker.pid"); err != nil { // systemd would start it for a connection
		return nil, errors.New("docker's daemon does not run")
	}
	client := http.Client{Timeout: answerLimit, Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", n.Root+"/var/run/docker.sock")
		}}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://docker"+path, http.NoBody)
	if err != nil {
		return nil, err
	}
	answer, err := client.Do(request)
	if err != nil {
		return nil, fmt.Errorf("docker's daemon does not answer: %w", errors.Unwrap(err))
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusNotFound {
		return nil, ErrNoImage
	} else if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("docker's daemon answers %q", answer.Status)
	}
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	if err != nil {
		return nil, err
	}
	return text, json.Unmarshal(text, v)
}

func (n Node) dockerContainers(ctx context.Context) (list []Container, err error) {
	var running []struct {
		ID, Image, ImageID string
		Names              []string
	}
	_, err = n.askDocker(ctx, "/containers/json", &running)
	for _, c := range running {
		if strings.HasPrefix(c.Image, "sha256:") { // the list shows no name that has since gone to another image
			var made struct{ Config struct{ Image string } }
			if _, err := n.askDocker(ctx, "/containers/"+c.ID+"/json", &made); err == nil {
				c.Image = made.Config.Image
			}
		}
		for _, name := range c.Names {
			list = append(list, Container{Store{Engine: docker}, c.ID, strings.TrimPrefix(name, "/"), c.Image, c.ImageID})
		}
	}
	return list, err
}

// dockerImage returns an image's ID and configuration.
func (n Node) dockerImage(ctx context.Context, _, name string) (id string, text []byte, err error) {
	var image struct{ ID string }
	text, err = n.askDocker(ctx, "/images/"+name+"/json", &image)
	return image.ID, text, err
}
