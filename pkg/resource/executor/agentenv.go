package executor

import (
	"cmp"
	"os"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/platform/users"
)

// ProxyVariables name the proxy of HTTP clients, in both of the usual spellings.
var ProxyVariables = []string{"HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "http_proxy", "https_proxy", "no_proxy"}

// AgentEnvironment returns what resource and fence agents need to reach a platform: the home directory, where its tools
// keep their profiles, and the daemon's proxy.
func AgentEnvironment() (env []string) {
	for _, name := range ProxyVariables {
		if value := os.Getenv(name); value != "" {
			env = append(env, name+"="+value)
		}
	}
	if len(env) > 0 && os.Getenv("NO_PROXY")+os.Getenv("no_proxy") == "" { // a monitor must ask this node, not the proxy's
		env = append(env, "no_proxy=localhost,127.0.0.1,::1")
	}
	return append(env, "HOME="+home())
}

var home = sync.OnceValue(func() string {
	own, _ := users.Local.ByID(users.User, os.Getuid())
	return cmp.Or(own.Home, "/")
})
