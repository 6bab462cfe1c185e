package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// A releaseClone is a repository with the real Makefile, scripts and pages, and with empty programs that build quickly.
type releaseClone struct {
	t    *testing.T
	dir  string
	nfpm string
	keys string // GNUPGHOME
}

// shell runs a script in the clone.
func (c *releaseClone) shell(script string) (string, error) {
	cmd := exec.CommandContext(c.t.Context(), "sh", "-ec", script)
	cmd.Dir = c.dir
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", "GNUPGHOME="+c.keys, "GIT_CONFIG_GLOBAL=/dev/null",
		fmt.Sprintf("RELEASE=make -s release RELEASE_GO=local NFPM=%s", c.nfpm), "RELEASE_PLATFORMS=aix/ppc64 linux/"+runtime.GOARCH)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (c *releaseClone) must(script string) string {
	c.t.Helper()
	out, err := c.shell(script)
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

func newReleaseClone(t *testing.T) *releaseClone {
	t.Helper()
	for _, tool := range []string{"git", "gpg", "make", "apt-ftparchive", "createrepo_c", "rpmsign"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip(tool + " is not installed")
		}
	}
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	c := &releaseClone{t: t, dir: root, keys: t.TempDir()}
	c.must("make -s nfpm")
	c.nfpm = strings.TrimSpace(c.must(`ls -t "$PWD"/.cache/nfpm-* | head -n 1`))
	c.dir = t.TempDir()
	c.must(fmt.Sprintf(`from=%q
		for f in Makefile LICENSE README.md CHANGELOG.md SECURITY.md deploy docs pkg; do cp -R "$from/$f" .; done
		find deploy pkg -name '*.go' -delete
		printf 'module example.com/empty\n' >go.mod
		for d in "$from"/cmd/*; do
			mkdir -p "cmd/${d##*/}"
			printf 'package main\nfunc main() {}\n' >"cmd/${d##*/}/main.go"
		done
		git init -q . && git add -A && git -c user.name=test -c user.email= commit -qm first`, root))
	return c
}

func TestReleaseBuildIsReproducible(t *testing.T) {
	c := newReleaseClone(t)
	t.Cleanup(func() { _ = exec.Command("gpgconf", "--homedir", c.keys, "--kill", "gpg-agent").Run() })
	c.must(`gpg --batch --passphrase '' --quick-generate-key 'Release test' rsa3072 sign never`)
	c.must(`$RELEASE VERSION=1.2.3 SIGN_KEY='Release test'`)
	// The second build has a different directory, umask and time zone, later file times, and an uncommitted file.
	c.must(`umask 077; git clone -q . other; cd other; echo draft >docs/draft.md; TZ=Asia/Tokyo $RELEASE VERSION=1.2.3`)
	c.must(`diff -r -x '*.asc' -x repository dist/holdfast-1.2.3 other/dist/holdfast-1.2.3`)

	c.must(`cd dist/holdfast-1.2.3/repository; gpg --verify apt/dists/stable/InRelease; gpg --verify dnf/repodata/repomd.xml.asc dnf/repodata/repomd.xml`)
	if found := c.must(`find dist/holdfast-1.2.3/repository -name '*aix*'`); found != "" {
		t.Errorf("the repository for Linux has %s", found)
	}
	checked := c.must(`cd dist/holdfast-1.2.3; gpg --verify SHA256SUMS.asc SHA256SUMS; sha256sum -c SHA256SUMS`)
	for _, file := range []string{".deb", ".rpm", "holdfast-1.2.3.aix.ppc64.tar.gz", "aix7.2.ppc.rpm", "aix.ppc64.cdx.json", "source.tar.gz", "holdfast-ha-1.2.3.tar.gz"} {
		if !strings.Contains(checked, file+": OK") {
			t.Errorf("the checksums cover no %s:\n%s", file, checked)
		}
	}
}

func TestReleaseRefusesUnreproducibleBuilds(t *testing.T) {
	c := newReleaseClone(t)
	for _, step := range []struct{ script, want string }{
		{`$RELEASE`, "VERSION must be three numbers"},
		{`$RELEASE VERSION=v1.2`, "VERSION must be three numbers"},
		{`$RELEASE VERSION=1.2.3 SIGN_KEY=nobody`, "gpg cannot sign with nobody"},
		{`gpg --batch --passphrase '' --quick-generate-key Curve ed25519 sign never; $RELEASE VERSION=1.2.3 SIGN_KEY=Curve`, "does not sign with RSA"},
		{`deploy/package/repository.sh dist/repository Curve a.deb b.rpm`, "does not sign with RSA"},
		{`git tag v1.2.3; git -c user.name=test -c user.email= commit -q --allow-empty -m later; $RELEASE VERSION=1.2.3`, "names another commit"},
		{`echo >>README.md; $RELEASE VERSION=1.2.4`, "not committed"},
	} {
		if out, err := c.shell(step.script); err == nil || !strings.Contains(out, step.want) {
			t.Errorf("%s: error %v, want %q in:\n%s", step.script, err, step.want, out)
		}
	}
	if left := c.must(`gpgconf --kill gpg-agent; ls dist`); left != "" {
		t.Errorf("refused releases left %s", left)
	}
}
