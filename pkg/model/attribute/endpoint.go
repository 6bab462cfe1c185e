package attribute

import (
	"errors"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
)

// portField binds the port of a monitor or a condition. A host in front of it, as in 127.0.0.1:80, sets HOST.
func portField[T any](doc string, at func(*T) (port *int, host *string)) field[T] {
	return field[T]{Attribute{Name: "PORT", Kind: KindText, Doc: doc, show: endpoint.Masked},
		func(_ *cluster.Definition, o *T) string {
			if port, _ := at(o); *port != 0 {
				return strconv.Itoa(*port)
			}
			return ""
		},
		func(_ *cluster.Definition, o *T, v string) error {
			port, host := at(o)
			if v == "" {
				*port = 0
				return nil
			}
			named, n, err := endpoint.ParsePort(v)
			if err != nil {
				return err
			}
			if *port = n; named != "" {
				*host = named
			}
			return nil
		}}
}

// urlField binds the URL of a monitor or a condition. Its secrets are shown as ***, which stands for the stored one.
func urlField[T any](at func(*T) *string) field[T] {
	return field[T]{Attribute{Name: "URL", Kind: KindText, show: endpoint.Masked,
		Doc: "an http or https URL that must answer with a status from 200 to 399; the certificate is not checked"},
		func(_ *cluster.Definition, o *T) string { return endpoint.Masked(*at(o)) },
		func(_ *cluster.Definition, o *T, v string) error {
			if _, err := endpoint.ParseURL(v); v != "" && err != nil {
				return err
			}
			url, complete := endpoint.Unmasked(v, *at(o))
			if !complete {
				return errors.New(cluster.Hidden + " stands for the stored secret, but there is none; give the secret itself")
			}
			*at(o) = url
			return nil
		}}
}
