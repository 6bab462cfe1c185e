// Package safepath lets root use paths that lead through other users' directories, such as a mount point below an
// application's home. Such a user can replace any name there by a symbolic link, at any time.
//
// There are two steps. Resolve decides where a path may lead, and returns it without links. The other functions then
// follow no link at all, so a link that appears after the decision is an error.
//
// The rule for a user's symbolic links (docs/reference/security.md) covers mount points, images, the sources of bind
// mounts and exports, and pid files that not everybody may read. The path of nfs_state may contain only root's links.
// Holdfast never shows a pid file's text, and sends no signal to the process that it names. An ordinary mount on Linux
// uses the very directories that were checked, but tools such as `fsck` and `umount` take a name, and would follow a
// new link.
package safepath
