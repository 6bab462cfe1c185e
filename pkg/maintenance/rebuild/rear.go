package rebuild

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/util/shellwords"
)

// Layout lists the disks that ReaR would recreate, from its file disklayout.conf. Lines for excluded disks start with
// #.
func Layout(text string) []string {
	var out []string
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) > 1 && (f[0] == "disk" || f[0] == "multipath" || f[0] == "opaldisk") {
			out = append(out, f[1])
		}
	}
	return out
}

// KernelWords returns the kernel arguments with which the ISO's boot menu (isolinux.cfg) starts a recovery, or "" if
// there is no such entry. A network boot needs the same ones, because they select the console and the names of network
// interfaces.
func KernelWords(menu string) string {
	for line := range strings.Lines(menu) {
		if f := strings.Fields(line); slices.Contains(f, "auto_recover") && f[0] == "append" {
			return strings.Join(slices.DeleteFunc(f[1:], func(w string) bool { return strings.HasPrefix(w, "initrd=") }), " ")
		}
	}
	return ""
}

// Mappings returns the content of ReaR's disk_mappings.
func Mappings(targets []Target) string {
	var b strings.Builder
	for _, t := range targets {
		fmt.Fprintf(&b, "%s %s\n", t.Was, t.Now)
	}
	return b.String()
}

// Settings returns the ReaR configuration for the rescue system of the record's node. program is clworker, which is
// copied into the rescue system. own holds the administrator's settings; those that protect other disks follow and
// override them. iso is the directory for the ISO.
func (r *Record) Settings(program, iso, own string) string {
	var b strings.Builder
	set := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	set("# Holdfast has written this file. Settings of your own belong in /etc/holdfast/rear.conf.")
	set("ISO_RECOVER_MODE=unattended") // otherwise ReaR ends in a menu instead of booting the restored system
	set("%s", strings.TrimRight(own, "\n"))
	set("OUTPUT=ISO OUTPUT_URL= ISO_DIR=%s ISO_PREFIX=%s", shellwords.Quote(iso), shellwords.Quote(r.Node))
	set("BACKUP=EXTERNAL EXTERNAL_CHECK=true EXTERNAL_IGNORE_ERRORS=()")
	// ReaR keeps the console on descriptors 6, 7 and 8, and sends everything else to its log.
	set("EXTERNAL_RESTORE=( %s )", shellwords.Quote(program+" rescue restore 1>&7 2>&8"))
	// ReaR ignores the exit status of this script: without Error it would go on, and choose a disk by its size.
	set("PRE_RECOVERY_SCRIPT=( %s )", shellwords.Quote(program+` rescue disk 1>&7 2>&8 || Error "No disk was changed. The reason is above. Type: rear recover, to try again"`))
	// Must be upper case, or the kernel argument "unattended" disables the mapping.
	set("MIGRATION_MODE=TRUE")
	set("DISKS_TO_BE_WIPED=false")
	set("COPY_AS_IS+=( %s )", shellwords.Quote(program))
	for _, dir := range append([]string{"/etc/holdfast"}, r.Left...) { // keep secrets out of the rescue system
		set("COPY_AS_IS_EXCLUDE+=( %s %s )", shellwords.Quote(dir), shellwords.Quote(dir+"/*"))
	}
	set("REQUIRED_PROGS+=( tar blkid blockdev )")
	set("PROGS+=( mount.nfs mount.nfs4 umount.nfs )") // for a restore without the cluster
	for _, d := range r.Others {
		set("EXCLUDE_COMPONENTS+=( %s )", shellwords.Quote(d.Name))
	}
	for _, g := range r.Groups {
		set("EXCLUDE_VG+=( %s )", shellwords.Quote(g))
	}
	// An unattended recovery asks nothing. USER_INPUT_LAYOUT_CODE_RUN must stay unset: it would repeat a failed script for ever.
	set("USER_INPUT_TIMEOUT=20 USER_INPUT_INTERRUPT_TIMEOUT=5")
	for _, question := range []string{"LAYOUT_MIGRATION_CONFIRM_MAPPINGS", "LAYOUT_FILE_CONFIRMATION", "LAYOUT_CODE_CONFIRMATION", "LAYOUT_MIGRATED_CONFIRMATION",
		"WIPE_DISKS_CONFIRMATION", "RESTORED_FILES_CONFIRMATION"} {
		set("USER_INPUT_%s=yes", question)
	}
	return b.String()
}
