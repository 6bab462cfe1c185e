package attribute

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func storeClass() Class {
	type S = cluster.Store
	return newClass(Class{Name: "store", Doc: "a place for the images of backups: a directory, a server, or the disks of the nodes"},
		func(d *cluster.Definition) *[]S { return &d.Stores }, func(s *S) *string { return &s.Name },
		text(Attribute{Name: "DIRECTORY", Kind: KindPath, Doc: "absolute path of a directory on a file system that all nodes have mounted there, for example an NFS share. With NODES: on a disk of each of them"},
			func(s *S) *string { return &s.Directory }),
		names(Attribute{Name: "NODES", Refers: "node", Doc: "two or more nodes that keep each other's images, each in its own DIRECTORY"},
			func(s *S) *[]string { return &s.Nodes }),
		text(Attribute{Name: "URL", Doc: "instead of DIRECTORY: a directory on a server, for example sftp://backup@server/export/backup or nfs://server/export/backup"},
			func(s *S) *string { return &s.URL }),
		text(Attribute{Name: "KEY_FILE", Kind: KindPath, Doc: "the private key for the server, on each node; default: root's own keys"}, func(s *S) *string { return &s.KeyFile }),
	)
}

func backupClass() Class {
	type B = cluster.Backup
	return newClass(Class{Name: "backup", Doc: "a backup that the cluster makes regularly: of FILES, of VOLUME_GROUPS, by a COMMAND of your own, or without these of whole nodes",
		checkElements: keepsSubject},
		func(d *cluster.Definition) *[]B { return &d.Backups }, func(b *B) *string { return &b.Name },
		text(Attribute{Name: "AT", Doc: `when it runs, as in cron, in TIME_ZONE, for example "0 2 * * *" (each day at 02:00); default: only with clmgr start backup`}, func(b *B) *string { return &b.At }),
		field[B]{Attribute{Name: "STORE", Kind: KindName, Refers: "store", Doc: "the store for its images, or a directory or URL that becomes one; default: the only store"},
			func(_ *cluster.Definition, b *B) string { return b.Store }, setStore},
		paths(Attribute{Name: "FILES", Doc: "absolute paths of files and directories, or patterns such as /home/*/mail"}, nil,
			func(b *B) *[]string { return &b.Files }),
		paths(Attribute{Name: "EXCLUDE", Doc: "files to leave out: paths such as /home/*/cache, or names such as *.tmp"}, backup.CheckExclude,
			func(b *B) *[]string { return &b.Exclude }),
		names(Attribute{Name: "VOLUME_GROUPS", Refers: "volume_group", Doc: "volume groups of resource groups: all their mounted files, on the node that has the group, from a snapshot if there is room for one (AIX: savevg)"},
			func(b *B) *[]string { return &b.VolumeGroups }),
		names(Attribute{Name: "HOSTS", Kind: KindList, Doc: "machines outside the cluster, as in ssh HOST: their FILES, or the whole machines. The nodes read them as root over SSH"},
			func(b *B) *[]string { return &b.Hosts }),
		text(Attribute{Name: "COMMAND", Kind: KindPath, Doc: "the path of your own backup program; an exit status other than 0 is a failure"}, func(b *B) *string { return &b.Command }),
		names(Attribute{Name: "NODES", Refers: "node", emptyMeansAll: true, Doc: "the nodes to back up, or that read the HOSTS; default: all but witnesses"}, func(b *B) *[]string { return &b.Nodes }),
		text(Attribute{Name: "RESOURCE_GROUP", Kind: KindName, Refers: "resource_group", Doc: "run on the node that has this group; needs FILES or COMMAND"}, func(b *B) *string { return &b.ResourceGroup }),
		integer(Attribute{Name: "KEEP", Default: strconv.Itoa(backup.DefaultKeep), Doc: "how many of the newest good images of each node are kept, besides the first of this week, this month and last month"}, 1, 10000, func(b *B) *int { return &b.Keep }),
		integer(Attribute{Name: "COPIES", Default: "1", Doc: "how many nodes get each image, in a store with NODES"}, 1, 32,
			func(b *B) *int { return &b.Copies }),
		text(Attribute{Name: "SCRATCH", Kind: KindPath, Doc: "AIX: the directory in which mksysb or savevg writes if the store is not mounted on its machine"},
			func(b *B) *string { return &b.Scratch }),
		text(Attribute{Name: "BEFORE", Kind: KindPath, Doc: "a program that runs before each backup; if it fails, there is no backup"}, func(b *B) *string { return &b.Before }),
		text(Attribute{Name: "AFTER", Kind: KindPath, Doc: "a program that runs after each backup, also if that has failed"}, func(b *B) *string { return &b.After }),
		enum(Attribute{Name: "COMPRESS", Values: backup.Compressions, Default: backup.DefaultCompress, Doc: "how images are compressed"}, func(b *B) *string { return &b.Compress }, nil),
		integer(Attribute{Name: "BANDWIDTH", Doc: "how many MiB are read in a second, at most; default: no limit"}, 1, 1<<20, func(b *B) *int { return &b.Bandwidth }),
		integer(Attribute{Name: "PARALLEL", Default: strconv.Itoa(backup.DefaultParallel), Doc: "how many nodes are backed up at the same time"}, 1, 32, func(b *B) *int { return &b.Parallel }),
		field[B]{Attribute{Name: "RETRY", Kind: KindInt, Default: strconv.Itoa(backup.DefaultRetry), Doc: "how often a failed backup of a node is repeated"},
			func(_ *cluster.Definition, b *B) string {
				if b.Retry == nil {
					return ""
				}
				return strconv.Itoa(*b.Retry)
			},
			func(_ *cluster.Definition, b *B, v string) error {
				if b.Retry = nil; v == "" {
					return nil
				}
				n, err := parseInt(v, 0, 10)
				b.Retry = &n
				return err
			}},
		seconds(Attribute{Name: "TIMEOUT", Default: cluster.FormatSeconds(backup.DefaultTimeout), Doc: "how long the backup of one node may take"}, func(b *B) *time.Duration { return &b.Timeout }),
		seconds(Attribute{Name: "MAX_AGE", Doc: "raise backup_overdue if the newest good image is older; default: 1.5 times the time between two runs"}, func(b *B) *time.Duration { return &b.MaxAge }),
		names(Attribute{Name: "ENCRYPT", Kind: KindList, Doc: "encrypt the images for these public keys of age (age1...); default: no encryption"},
			func(b *B) *[]string { return &b.Encrypt }),
		timeZone("AT", func(b *B) *string { return &b.TimeZone }),
		enum(Attribute{Name: "GUARD", Values: backup.Guards, Default: string(backup.GuardAll),
			Doc: "what makes an image a failure until you accept it: all (data is missing, or most files change unusually), size (data is missing), none"},
			func(b *B) *backup.Guard { return &b.Guard }, nil),
	)
}

// keepsSubject refuses to turn a backup of some files into one of whole machines, or one of hosts into one of the
// nodes, or the reverse, by the way.
func keepsSubject(before, after *cluster.Definition, name string) error {
	was, is := before.Backup(name), after.Backup(name)
	switch {
	case is.Whole() && !was.Whole():
		return because(ErrIncorrect, "backup %s: FILES and VOLUME_GROUPS would be empty, which means whole machines. If you want that, "+
			"use FILES= VOLUME_GROUPS=", name)
	case was.Whole() && !is.Whole():
		return because(ErrIncorrect, "backup %s: it has whole machines. To limit it, give the whole list with FILES= or VOLUME_GROUPS=", name)
	case len(is.Hosts) == 0 && len(was.Hosts) > 0:
		return because(ErrIncorrect, "backup %s: HOSTS would be empty, which means the cluster's nodes. If you want that, use HOSTS=", name)
	case len(was.Hosts) == 0 && len(is.Hosts) > 0:
		return because(ErrIncorrect, "backup %s: it has the cluster's nodes. To back up other machines instead, use HOSTS=HOST,...", name)
	}
	return nil
}

// setStore names the store of a job. A path or URL becomes a store, which is named after its last part.
func setStore(d *cluster.Definition, b *cluster.Backup, v string) error {
	s := cluster.Store{}
	switch {
	case strings.Contains(v, "://"):
		if err := backup.CheckURL(v); err != nil {
			return err
		}
		s.URL = v
	case strings.HasPrefix(v, "/"):
		s.Directory = v
	default:
		b.Store = v
		return nil
	}
	for i := range d.Stores {
		if d.Stores[i].Where() == v {
			b.Store = d.Stores[i].Name
			return nil
		}
	}
	add := "clmgr add store NAME DIRECTORY=" + v
	if s.URL != "" {
		add = "clmgr add store NAME URL=" + v
	}
	s.Name = v[strings.LastIndexByte(v, '/')+1:]
	if err := cluster.CheckName(s.Name); err != nil {
		return fmt.Errorf("the last part of the path cannot name a store (%w); use %s", err, add)
	}
	if d.Store(s.Name) != nil {
		return fmt.Errorf("the store %s has another directory; use %s", s.Name, add)
	}
	d.Stores = append(d.Stores, s)
	b.Store = s.Name
	return nil
}

// notYet lists the backup attributes that this version does not support.
var notYet = []Foreign{
	{Scopes: []string{"backup"}, Name: "NETWORK", Later: true, Why: "the network follows from the route to the store"},
}
