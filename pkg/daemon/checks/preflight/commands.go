package preflight

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/platform/pkgdb"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The commands in this file depend on the node's operating system.

// exampleTypes is where the package installs its resource types.
const exampleTypes = "/usr/share/doc/holdfast/examples/types"

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func listDisks() string {
	if runtime.GOOS == "aix" {
		return "lspv"
	}
	return "lsblk -f; ls -l /dev/disk/by-id"
}

func removeAddress(a netip.Addr) string {
	if runtime.GOOS == "aix" {
		return ""
	}
	return "ip address flush to " + netip.PrefixFrom(a, a.BitLen()).String()
}

// install is the command that installs packages, or "" if the node's package manager is unknown.
func install(packages ...string) string {
	for _, tool := range []string{"apt-get", "dnf", "zypper", "yum"} {
		if exists("/usr/bin/" + tool) {
			return tool + " install -y " + strings.Join(packages, " ")
		}
	}
	return ""
}

func startNFSServer() string {
	const start = "systemctl enable --now nfs-server"
	switch {
	case runtime.GOOS == "aix":
		return "mknfs -B"
	case exists("/usr/sbin/exportfs"), install() == "":
		return start
	case exists("/usr/bin/dnf"), exists("/usr/bin/yum"):
		return install("nfs-utils") + "; " + start
	}
	return install("nfs-kernel-server") + "; " + start
}

// installAgent is the command that brings an agent of a known package, whose file is missing.
func installAgent(agent, missing string) string {
	dir := filepath.Dir(missing)
	if name, own := strings.CutPrefix(agent, "user:"); own && exists(filepath.Join(exampleTypes, name)) {
		types := executor.ShellWord(filepath.Dir(dir))
		return fmt.Sprintf("mkdir -p %s; cp -r %s %s", types, filepath.Join(exampleTypes, name), types)
	}
	if strings.HasPrefix(agent, "ocf:heartbeat:") && !exists(dir) {
		return install("resource-agents")
	}
	return ""
}

// installCommand says how another node gets these files of this one: from their packages, or as a copy.
func installCommand(ctx context.Context, node string, files []string) string {
	var packages []string
	owners, _ := pkgdb.Owners(ctx, files) // without an answer, the files are copied
	for i, file := range files {
		name, _, _ := strings.Cut(owners[file], ":") // without the architecture
		if name == "" && i == 0 {
			command := fmt.Sprintf("mkdir -p %[1]s; scp -pr %[2]s:%[3]s %[1]s", executor.ShellWord(filepath.Dir(file)), node, executor.ShellWord(file))
			if strings.Contains(file, "/systemd/") {
				command += "; systemctl daemon-reload"
			}
			return command
		}
		if name != "" && !slices.Contains(packages, name) && !slices.Contains([]string{"coreutils", "dash", "bash"}, name) {
			packages = append(packages, name)
		}
	}
	if len(packages) == 0 {
		return ""
	}
	return install(packages...)
}
