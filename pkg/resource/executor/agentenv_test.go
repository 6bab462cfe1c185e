package executor

import (
	"os/user"
	"slices"
	"testing"
)

func TestAgentsGetHomeAndProxy(t *testing.T) {
	own, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	home := "HOME=" + own.HomeDir
	for _, name := range ProxyVariables {
		t.Setenv(name, "")
	}
	expect := func(want ...string) {
		t.Helper()
		if got := AgentEnvironment(); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expect(home)
	t.Setenv("https_proxy", "http://proxy.example:3128")
	expect("https_proxy=http://proxy.example:3128", "no_proxy=localhost,127.0.0.1,::1", home)
	t.Setenv("NO_PROXY", "bmc1")
	expect("NO_PROXY=bmc1", "https_proxy=http://proxy.example:3128", home)
}
