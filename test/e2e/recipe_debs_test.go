//go:build linux

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// repack rebuilds the installed package $1 as package.deb, from its files and its maintainer scripts.
const repack = `set -e
mkdir -m 755 root root/DEBIAN
dpkg-query -L "$1" | grep '^/' | while read -r f; do
  if [ -L "$f" ] && [ "$(dirname "$f")" = / ]; then mkdir -p "root$f"   # /lib, which leads into /usr
  elif [ -e "$f" ] || [ -L "$f" ]; then echo ".$f"; fi
done >files
tar -C / -c --no-recursion -T "$PWD/files" | tar -x -C root
for f in $(dpkg-query --control-list "$1"); do
  dpkg-query --control-show "$1" "$f" >"root/DEBIAN/$f"
  case $f in pre* | post* | config) chmod 755 "root/DEBIAN/$f" ;; esac
done
dpkg-query -W -f '${Conffiles}\n' "$1" | awk 'NF == 2 {print $1}' >root/DEBIAN/conffiles
dpkg-query -s "$1" | awk '/^[^ ]/ {skip = /^(Status|Conffiles|Config-Version):/} !skip' >root/DEBIAN/control
dpkg-deb -Znone -b root package.deb`

// debianPackage returns the .deb file of a package that this host has installed. It is downloaded once for a checkout.
// If that fails, as without a network or after the mirror has dropped the version, it is rebuilt from the host's files.
func debianPackage(t testing.TB, name string) string {
	t.Helper()
	version := must(t, "dpkg-query", "-W", "-f", "${Version}", name)
	cache, err := filepath.Abs("../../.cache/debs")
	check(t, err)
	path := filepath.Join(cache, name+"_"+strings.ReplaceAll(version, ":", "_")+".deb")
	if _, err := os.Stat(path); err == nil {
		return path
	}
	check(t, os.MkdirAll(cache, 0o755))
	work, err := os.MkdirTemp(cache, "work")
	check(t, err)
	defer os.RemoveAll(work)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	download := exec.CommandContext(ctx, "apt-get", "download", "-qq", name+"="+version)
	download.Dir, download.WaitDelay = work, time.Second
	out, err := download.CombinedOutput()
	files, _ := filepath.Glob(work + "/*.deb")
	if err != nil || len(files) != 1 {
		t.Logf("%s is rebuilt from its installed files, because apt-get download failed: %v: %s", name, err, out)
		must(t, "env", "-C", work, "sh", "-c", repack, "sh", name)
		files = []string{work + "/package.deb"}
	}
	check(t, os.Rename(files[0], path))
	return path
}
