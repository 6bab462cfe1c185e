package define

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// startWitness returns the command that starts a cluster's witness.
func startWitness(cluster string) string {
	return "systemctl enable --now holdfast-witness@" + api.WitnessInstance(cluster)
}

// chooseDaemon points the session at this machine's witness of the token's cluster, if one runs and the user has named
// no daemon. Otherwise it returns the cluster whose witness is missing, for adviseWitness.
func chooseDaemon(s *session.Session, token string) (withoutWitness string) {
	env := s.Env.Getenv
	if s.Socket+s.Connect+s.Access+env(api.SocketEnv)+env(client.ConnectEnv)+env(client.AccessEnv) != "" {
		return ""
	}
	t, err := identity.ParseToken(token)
	if err != nil {
		return "" // the daemon says what is wrong with it
	}
	socket := client.WitnessSocket(api.WitnessInstance(t.ClusterName))
	if _, err := os.Lstat(socket); errors.Is(err, fs.ErrNotExist) {
		return t.ClusterName
	}
	s.Client = client.New(socket)
	return ""
}

// adviseWitness adds advice to the errors of a join that went to the usual daemon: none runs, or it has a cluster. A
// token does not say whether it is for a witness.
func adviseWitness(err error, cluster string) error {
	refusal, refused := errors.AsType[*api.Error](err)
	if cluster == "" || !errors.Is(err, fs.ErrNotExist) && (!refused || refusal.Code != api.CodeExists) {
		return err
	}
	return fmt.Errorf("%w\nIf the token is for a witness, start it first: %s", err, startWitness(cluster))
}
