//go:build linux

package main

import (
	"io/fs"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestTraceHasOnlyThePathsOfTheService(t *testing.T) {
	got := parseTrace(`1<systemd> openat(AT_FDCWD</>, "/run/systemd/units", O_RDONLY) = 3</run/systemd/units>
70<(nginx)> openat(AT_FDCWD</>, "/etc/passwd", O_RDONLY) = 3</etc/passwd>
70<(nginx)> execve("/usr/sbin/nginx", ["/usr/sbin/nginx", "-t"], 0x55 /* 5 vars */) = 0
70<nginx> openat(AT_FDCWD</>, "/etc/nginx/nginx.conf", O_RDONLY) = 4</etc/nginx/nginx.conf>
71<mariadbd> openat(5</var/lib/mysql>, "./ibdata1", O_RDWR) = 4</var/lib/mysql/ibdata1>
71<mariadbd> bind(7<socket:[12]>, {sa_family=AF_UNIX, sun_path="/run/mysqld/mysqld.sock"}, 110) = 0
71<mariadbd> bind(8<socket:[13]>, {sa_family=AF_INET, sin_port=htons(3306), sin_addr=inet_addr("0.0.0.0")}, 16) = 0
72<postgres> mkdir("base", 0700)        = 0
`)
	want := []string{"/usr/sbin/nginx", "/etc/nginx/nginx.conf", "/var/lib/mysql/./ibdata1", "/run/mysqld/mysqld.sock"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func sampleTree() tree {
	link := func(to string) *fstest.MapFile { return &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte(to)} }
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Mode: 0o644, Data: []byte(text)} }
	return tree{fstest.MapFS{
		"lib":                 link("usr/lib"),
		"loop":                link("/loop"),
		"usr/lib/libc.so":     file("\x00"),
		"usr/lib/libz.so":     link("/usr/lib/../lib/libz.so.1"),
		"usr/lib/libz.so.1":   file("\x00"),
		"usr/bin/perl":        file("\x00"),
		"usr/bin/sh":          file("\x00"),
		"usr/bin/start":       file("#!/usr/bin/perl -w\n"),
		"etc/passwd":          file("root"),
		"etc/app/app.conf":    file("a = 1\n# b = 2\n"),
		"units/app.service":   file("[Unit]"),
		"proc/sys/limit":      file("1"),
		"srv/data/table":      file("x"),
		"tmp/socket":          {Mode: fs.ModeSocket},
		"usr/lib/never-used":  file("x"),
		"etc/app/unused.conf": file("x"),
	}, parseMounts("overlay / overlay rw 0 0\nproc /proc proc rw 0 0\ntmpfs /tmp tmpfs rw 0 0\n")}
}

func sampleSurvey() survey {
	app := &service{name: "app", address: "a", port: 80, mountPoint: "/srv/data"}
	db := &service{name: "db", address: "b", port: 81, mountPoint: "/srv/db"}
	s := survey{services: []*service{app, db}, usages: []usage{
		{service: app, users: []string{"www"}, units: []string{"/units/app.service"}, paths: strings.Fields(
			"/lib/libc.so /lib/libz.so /usr/bin/start /etc/app/app.conf /proc/sys/limit /srv/data/table /tmp/socket")},
		{service: db, paths: []string{"/lib/libz.so", "/tmp/gone"}},
	}}
	s.targets = findTargets(sampleTree(), s.usages, []string{"/lib/libc.so", "/usr/bin/sh", "/etc/passwd"})
	return s
}

func TestTargetsAreLocalAndNotVital(t *testing.T) {
	var got []string
	for _, found := range sampleSurvey().targets {
		got = append(got, found.path+" "+strings.Join(names(found.services), ","))
	}
	want := []string{"/etc/app app", "/etc/app/app.conf app", "/tmp app,db", "/units/app.service app",
		"/usr/bin/perl app", "/usr/bin/start app", "/usr/lib/libz.so app,db", "/usr/lib/libz.so.1 app,db"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLinksInACircleEnd(t *testing.T) {
	if _, links := sampleTree().resolve("/loop/file"); len(links) != 40 {
		t.Errorf("followed %d links", len(links))
	}
}
