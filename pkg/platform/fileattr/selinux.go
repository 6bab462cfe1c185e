package fileattr

// The code in selinux*.go labels new file systems, and finds those without a label.

// labelScript has a mount namespace of its own, so nobody sees its mount, and a kill leaves none behind. It does not
// use the mount point, which may not exist yet.
const labelScript = `point=$(realpath -m -- "$2") && label=$(matchpathcon -n -m dir -- "$point") || exit
[ "$label" != '<<none>>' ] || { echo "the policy has no label for $point"; exit 1; }
mount -- "$1" /tmp || exit
chcon -R -- "$label" /tmp; status=$?
umount /tmp && exit $status`

// LabelArgs returns the arguments with which unshare gives a file system the policy's label for its mount point. All
// its files get that label, so it must be one that mkfs has just made.
func LabelArgs(device, point string) []string {
	// As a slave, the namespace keeps nothing mounted that another group unmounts meanwhile.
	return []string{"--mount", "--propagation", "slave", "/bin/sh", "-c", labelScript, "label", device, point}
}
