//go:build linux

package main

import "io/fs"

const badLine = "this line is { not valid"

// fileChanges returns every way to spoil a target. None knows what the target is for.
func fileChanges(t target) []change {
	var all []change
	add := func(applies bool, damage string, s script) {
		if !applies {
			return
		}
		if t.unit {
			const reload = "\nsystemctl daemon-reload"
			s = script{s.do + reload, s.undo + reload}
		}
		all = append(all, change{damage: damage, object: t.path, services: t.services, script: s})
	}
	if t.mode&fs.ModeSymlink != 0 {
		add(true, "link removed", remove(t.path))
		return all
	}
	what, file := "directory ", t.mode.IsRegular()
	if file {
		what = "file "
	}
	add(t.removable, what+"removed", remove(t.path))
	add(true, what+"with mode 0", lock(t.path, "chmod 0"))
	add(t.mode&0o077 != 0, what+"closed to all but its owner", lock(t.path, "chmod go="))
	add(true, what+"with another owner", lock(t.path, "chown nobody:nogroup"))
	add(file && t.mode&0o111 != 0, "file not executable", lock(t.path, "chmod a-x"))
	add(file, "file emptied", edit(t.path, `truncate -cs 0 "$f"`))
	add(file, "file cut in half", edit(t.path, `truncate -cs $(($(stat -c %s "$f") / 2)) "$f"`))
	add(file, "garbage at the start", edit(t.path, garbage("0")))
	add(file, "garbage in the middle", edit(t.path, garbage(`$(($(stat -c %s "$f") / 2))`)))
	add(file && t.text, "bad line added", appendLine(t.path, badLine))
	add(!file, "bad file added", create(t.path+"/zz-local"+t.suffix, "echo "+quote(badLine)+` >"$f"`))
	return all
}

// garbage overwrites 64 bytes. They are always the same, so that a run can be repeated.
func garbage(offset string) string {
	return `printf '\377}\001"x=;\n%.0s' 1 2 3 4 5 6 7 8 | dd of="$f" bs=1 conv=notrunc,nocreat seek=` + offset
}
