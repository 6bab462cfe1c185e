package pgserver

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// realPrimary keeps its shared memory in files of its own directory, so that a test can remove them.
func realPrimary(t *testing.T) Server {
	s := realServer(t)
	write(t, s.Dir().file(AlteredFile), "dynamic_shared_memory_type = mmap\nmax_connections = 6\nfsync = off\n")
	must(t, s.Start(t.Context(), time.Minute))
	return s
}

func (s Server) sql(t *testing.T, statements string) string {
	t.Helper()
	out, err := s.query(t.Context(), time.Minute, statements)
	must(t, err)
	return out
}

func (s Server) remove(t *testing.T, pattern string) {
	t.Helper()
	paths, _ := filepath.Glob(s.Dir().file(pattern))
	for _, path := range paths {
		must(t, os.RemoveAll(path))
	}
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); {
		if time.Now().After(end) {
			t.Fatal("it never happened that ", what)
		}
	}
}

// The cluster is turned away in the ways that administrators and clients cause. None may cost the primary its life.
func TestRefusalIsNoDamage(t *testing.T) {
	s, ctx := realPrimary(t), t.Context()
	s.sql(t, "create database shop")
	rules := func(text string) func() {
		return func() { write(t, s.Dir().file("pg_hba.conf"), text); s.Dir().Reload() }
	}
	sql := func(statement string) func() { return func() { s.sql(t, statement) } }
	var crowd []*Session
	directory := s.Dir().file("base/" + s.sql(t, "select oid from pg_database where datname = 'postgres'"))
	for _, c := range []struct {
		name        string
		cause, mend func()
	}{
		{"a rule", rules("local all all reject\n"), rules("local all all peer\n")},
		{"a password", rules("local all all scram-sha-256\n"), rules("local all all peer\n")},
		{"a library of the role", sql("alter role postgres set session_preload_libraries = absent"), sql("alter role postgres reset all")},
		{"a role without login", sql("alter role postgres nologin"), sql("alter role postgres login")},
		{"a closed database", sql("update pg_database set datallowconn = false where datname = 'postgres'"),
			sql("update pg_database set datallowconn = true where datname = 'postgres'")},
		{"a database that is gone", sql("update pg_database set datname = 'old' where datname = 'postgres'"),
			sql("update pg_database set datname = 'postgres' where datname = 'old'")},
		{"damage to the cluster's database alone", func() { must(t, os.Rename(directory+"/PG_VERSION", directory+"/v")) },
			func() { must(t, os.Rename(directory+"/v", directory+"/PG_VERSION")) }},
		{"too many clients", func() {}, func() {
			for _, session := range crowd {
				session.Close()
			}
		}},
	} {
		c.cause()
		eventually(t, c.name+" fails a login", func() bool {
			other := s
			other.Session = NewSession()
			_, err := other.query(ctx, time.Minute, "select 1")
			if crowd = append(crowd, other.Session); c.name != "too many clients" {
				other.Session.Close()
			}
			return errors.Is(err, ErrNoLogin)
		})
		if d := s.Broken(ctx); d != nil {
			t.Errorf("%s counts as damage: %v", c.name, d.Why)
		}
		c.mend()
		eventually(t, "logins work after "+c.name, func() bool { return s.knock(ctx, maintenance) == nil })
	}
	if os.Geteuid() != 0 {
		t.Error("a thread has kept the user's ID")
	}
}

// logind removes the shared memory, somebody deletes or overwrites files, or a locale is uninstalled.
func TestServerThatLetsNobodyInIsBroken(t *testing.T) {
	for name, harm := range map[string]func(*testing.T, Server){
		"memory":    func(t *testing.T, s Server) { s.remove(t, "pg_dynshmem/*") },
		"databases": func(t *testing.T, s Server) { s.remove(t, "base/*") },
		"catalog": func(t *testing.T, s Server) {
			write(t, s.Dir().file("global/pg_filenode.map"), strings.Repeat("x", 600))
		},
		"locale": func(t *testing.T, s Server) { s.sql(t, "update pg_database set datcollate = 'xx_XX'") },
		"the only database": func(t *testing.T, s Server) {
			s.remove(t, "base/"+s.sql(t, "select oid from pg_database where datname = 'postgres'")+"/PG_VERSION")
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := realPrimary(t)
			if name == "memory" && s.Version() < "15" {
				t.Skip("a login needs these segments since PostgreSQL 15")
			}
			if d := s.Broken(t.Context()); d != nil {
				t.Fatal(d.Why)
			}
			harm(t, s)
			if d := s.Broken(t.Context()); d == nil || d.InMemory != (name == "memory") {
				t.Errorf("%+v, and a login says: %v", d, s.Login(t.Context()))
			}
		})
	}
}

// The databases use things that were installed only on another node. Changes to the catalogs stand in for that node.
func TestWhatTheDatabasesUseIsLookedFor(t *testing.T) {
	s, ctx := realPrimary(t), t.Context()
	space := filepath.Join(filepath.Dir(s.Data), "space")
	must(t, exec.Command("install", "-d", "-o", s.User, space).Run())
	s.sql(t, `create database "a shop=1" template template0 encoding 'UTF8'; create database foreigner; create database lost; create tablespace fast location `+literal(space))
	shop := s
	shop.Session, shop.database = NewSession(), "a shop=1"
	defer shop.Session.Close()
	shop.sql(t, `create function f() returns language_handler language c as '$libdir/plpgsql', 'plpgsql_call_handler';
		create function g() returns language_handler language c as 'plpgsql.so', 'plpgsql_call_handler';
		create collation used (locale = 'C'); create collation unused (locale = 'C');
		create table public.t (a text collate used);
		create text search dictionary d (template = ispell, dictfile = ispell_sample, afffile = ispell_sample, stopwords = english);
		create role app; alter role app set session_preload_libraries = plpgsql; alter role app set lc_time = 'C';
		update pg_collation set collcollate = 'un_US' where collname = 'unused'`)
	all := func() string {
		list, lacks, err := s.ServerLacks(ctx)
		must(t, err)
		for _, db := range list {
			more, err := s.LacksIn(ctx, db)
			must(t, err)
			lacks = append(lacks, more...)
		}
		return fmt.Sprint(lacks)
	}
	if got := all(); got != "[]" {
		t.Fatalf("a complete server lacks %s", got)
	}
	s.sql(t, "create database passing")
	list := s.databases(ctx)
	s.sql(t, "drop database passing")
	if lacks, _ := s.LacksIn(ctx, list[len(list)-1]); len(lacks) > 0 {
		t.Errorf("a database that was dropped counts as damaged: %v", lacks)
	}
	shop.sql(t, `update pg_proc set probin = '$libdir/absent' where proname = 'f';
		update pg_collation set collcollate = 'co_CO' where collname = 'used';
		update pg_ts_dict set dictinitoption = replace(dictinitoption, 'english', 'elvish') where dictname = 'd';
		update pg_database set datcollate = 'db_DB' where datname = 'foreigner'; alter role app set session_preload_libraries = plpgsql, audit`)
	must(t, os.RemoveAll(space))
	s.remove(t, "base/"+s.sql(t, "select oid from pg_database where datname = 'lost'"))
	got := all()
	for _, want := range []string{"library $libdir/absent", "locale co_CO", "elvish.stop", "locale db_DB", "library audit", "tablespace fast",
		"files of the database lost"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not among %s", want, got)
		}
	}
	if strings.Contains(got, "un_US") || strings.Contains(got, "foreigner") || strings.Contains(got, "plpgsql") {
		t.Errorf("too much is missed: %s", got)
	}
	if icu := shop.sql(t, "select count(*) from pg_collation where collname = 'und-x-icu'"); icu == "1" {
		shop.sql(t, `create table public.u (a text collate "und-x-icu"); update pg_collation set collversion = '1' where collname = 'und-x-icu'`)
		if got := all(); !strings.Contains(got, "sort order of the collation und-x-icu") {
			t.Errorf("another version of a collation is not among %s", got)
		}
	}
}

// default_transaction_read_only is left on. An archive beside a database that takes writes is an ordinary day.
func TestReadOnlyPrimaryIsSeen(t *testing.T) {
	s := realPrimary(t)
	s.sql(t, "set default_transaction_read_only = off")
	for _, step := range []struct {
		statements string
		want       bool
	}{
		{"alter role postgres set default_transaction_read_only = on", false},
		{"alter role postgres reset all; alter system set default_transaction_read_only = on; select pg_reload_conf()", true},
		{"create database shop; alter database shop set default_transaction_read_only = off", false},
		{"alter system reset default_transaction_read_only; select pg_reload_conf(); alter database shop set default_transaction_read_only = on", true},
		{"create database live", false},
	} {
		s.sql(t, step.statements)
		eventually(t, fmt.Sprint("it is ", step.want, " after ", step.statements), func() bool {
			other := s
			other.Session = NewSession()
			defer other.Session.Close()
			p, err := other.Profile(t.Context())
			must(t, err)
			return p.ReadOnly == step.want
		})
	}
}

// A chmod or a chown does not disturb a running server. The real start says whether each forecast is right.
func TestHindrancesOfTheNextStartAreForeseen(t *testing.T) {
	s, ctx := realServer(t), t.Context()
	for _, c := range []struct{ harm, says string }{
		{"chmod 750 .", ""},
		{"chmod 755 .", "mode 755"},
		{"chmod 700 . && chown root .", "does not belong"},
		{"chown postgres . && chown root postgresql.conf", "cannot read"},
		{"chown postgres postgresql.conf && echo ssl=on >>postgresql.conf", "server.key is missing"},
		{"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=a -keyout server.key -out server.crt && " +
			"chown postgres server.* && chmod 644 server.key", "the key"},
		{"chmod 600 server.key", ""},
	} {
		harm := exec.Command("sh", "-c", c.harm)
		harm.Dir = s.Data
		must(t, harm.Run())
		s.Settings = s.settingsNow(t)
		h, err := s.NextStart(), s.Start(ctx, time.Minute)
		if (h != nil) != (err != nil) || (h != nil) != (c.says != "") || h != nil && !strings.Contains(h.Why, c.says) {
			t.Errorf("after %s: the forecast is %+v, and the start says %v", c.harm, h, err)
		}
		must(t, s.Dir().Halt(ctx))
	}
}

// The password was changed in .pgpass on the other node only. A rule against this node says nothing about it.
func TestWrongPasswordIsToldFromOtherRefusals(t *testing.T) {
	s, ctx := realPrimary(t), t.Context()
	s.sql(t, "alter role postgres password 'new'")
	sight, _ := s.Dir().Look()
	passfile := filepath.Join(sight.Socket, "pgpass")
	s.Primary = "host=" + sight.Socket + " port=" + sight.Port + " user=postgres passfile=" + passfile
	for _, c := range []struct {
		method, password, mode, others string
		want                           Reach
	}{
		{"md5", "old", "600", "md5", WrongPassword},
		{"md5", "new", "600", "trust", Reached},
		{"md5", "new", "644", "md5", WrongPassword},
		{"reject", "new", "600", "md5", Refused},
	} {
		write(t, s.Dir().file("pg_hba.conf"), "local all all peer\nlocal replication all "+c.method+"\nhost replication all 192.0.2.0/24 "+c.others+"\n")
		write(t, passfile, "*:*:*:*:"+c.password+"\n")
		must(t, errors.Join(exec.Command("chown", s.User, passfile).Run(), exec.Command("chmod", c.mode, passfile).Run()))
		s.Dir().Reload()
		eventually(t, fmt.Sprintf("%+v holds", c), func() bool { got, _ := s.TryReplication(ctx); return got == c.want })
		if s.StandbysNeedPassword(ctx) != (c.others == "md5") {
			t.Errorf("%+v: the rules for standbys are misread", c)
		}
	}
	// A socket that nobody serves stands in for a postmaster that hangs.
	const port = 1
	hung, err := net.Listen("unix", filepath.Join(sight.Socket, ".s.PGSQL."+strconv.Itoa(port)))
	must(t, err)
	defer hung.Close()
	must(t, os.Chmod(hung.Addr().String(), 0o777))
	s.Primary += " connect_timeout=2 port=" + strconv.Itoa(port)
	if got, err := s.TryReplication(ctx); got != Unanswered {
		t.Errorf("a primary that hangs: %d, %v", got, err)
	}
}
