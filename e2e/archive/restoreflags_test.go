package archive

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/harness"
)

// restoreCommand is `skein restore` with some flags.
type restoreCommand struct {
	place *location
	flags []string
}

func (c restoreCommand) with(flags ...string) restoreCommand {
	return restoreCommand{c.place, slices.Concat(c.flags, flags)}
}

func (c restoreCommand) succeeds(texts ...string) string {
	c.place.t.Helper()
	output, err := c.place.run("restore", c.flags...)
	harness.NoError(c.place.t, errors.Join(err, harness.ContainsAll(output, texts...)))
	return output
}

func (c restoreCommand) fails(texts ...string) {
	c.place.t.Helper()
	output, err := c.place.run("restore", c.flags...)
	if err == nil {
		c.place.t.Fatalf("restore %q has succeeded:\n%s", c.flags, output)
	}
	harness.NoError(c.place.t, harness.ContainsAll(output, texts...))
}

const countPublicTables = "SELECT count(*) FROM information_schema.tables WHERE table_schema = 'public' OR table_schema LIKE 'skein_restore%'"

func TestRestoreAMomentWithFlags(t *testing.T) {
	t.Parallel()
	source, target, place := startNode(t), startTarget(t), newFolder(t).encrypted()
	source.exec("CREATE TABLE first_name (id serial PRIMARY KEY, n int)", "CREATE TABLE expiring (n int, seen timestamptz DEFAULT now()) WITH (ttl = '1 day')")
	f := place.follow(source)
	source.exec("INSERT INTO first_name (n) VALUES (1), (2)", "ALTER TABLE first_name RENAME TO orders", "INSERT INTO expiring VALUES (1)")
	pasted, _, _ := harness.Command(t, "", "sql", "--addr", source.address, "--format", "csv", "-c", "SET TIME ZONE 'Asia/Kolkata'; SELECT now()")
	pasted = regexp.MustCompile(`\d{4}-.*`).FindString(pasted)
	source.exec("UPDATE orders SET n = 0", "ALTER TABLE orders RENAME TO last_name")
	mistake := source.moments("_commit_time", "FROM changes('last_name', '"+pasted+"')")[0]
	f.awaitCovered(source.now())

	keyless := restoreCommand{place: place}
	restore := keyless.with(place.readFlags...)
	empty, live := restore.with("--addr", target.address), restore.with("--addr", source.address)
	keyless.with("--addr", target.address, "--to", pasted).fails("--identity")
	empty.with("--to", "").fails("neither a timestamp")
	empty.with("--to", pasted[:19]).fails("has no time zone")
	empty.with("--to", "-1 day").fails("does not cover", "it covers")
	empty.with("--to", pasted, "--table", "last_name").fails("no table or view public.last_name", "public.orders")
	harness.ExpectRows(t, target.sql, countPublicTables, "0")
	restore.with("--verify", "--to", pasted).succeeds("can be restored: 3 tables, 3 rows")
	restore.with("--verify", "--to", pasted, "--table", "orders").succeeds("can be restored: 1 table, 2 rows")
	restore.with("--verify", "--to", pasted, "--table", "last_name").fails("no table or view")

	empty.with("--to", mistake.String(), "--exclude", "ticks", "--without-ttl").
		succeeds("a part of the archive as of " + time.UnixMicro(int64(mistake)).UTC().Format("2006-01-02T15:04:05.000000Z") + ": 2 tables, 3 rows")
	harness.ExpectRows(t, target.sql, "SELECT sum(n) FROM orders", "0")
	if table, _ := target.catalog().TableNamed("public", "expiring"); table.TTL != nil {
		t.Error("--without-ttl has restored the ttl")
	}
	empty.with("--to", (mistake - 1).String(), "--table", "orders").fails("--replace")
	empty.with("--to", (mistake - 1).String(), "--table", "orders", "--replace").succeeds()
	harness.ExpectRows(t, target.sql, "SELECT sum(n) FROM orders", "3")

	// The follower archives a restore into its own cluster.
	live.with("--to", pasted, "--table", "orders", "--into", "before").succeeds("restored before.orders from the archive")
	source.exec("INSERT INTO before.orders (n) VALUES (4)")
	f.awaitCovered(source.now())
	data := filepath.Join(t.TempDir(), "data")
	restore.with("--to", "latest", "--data", data).succeeds()
	harness.ExpectRows(t, harness.Dial(t, harness.StartDev(t, data).Flight), "SELECT sum(n) FROM before.orders", "7")
}

func TestRestoreChoosesBetweenBackupsAndTheArchive(t *testing.T) {
	t.Parallel()
	source, target, place := startNode(t), startTarget(t), newFolder(t)
	restore := restoreCommand{place, []string{"--addr", target.address, "--replace"}}
	latest := restore.with("--to", "latest")
	latest.fails("has no complete backup")

	place.backup("--addr", source.address)
	latest.succeeds("has no archive", "1 table, 0 rows")
	restore.with("--to", strings.Fields(place.backup("--list"))[1]).succeeds("restored the backup of")
	restore.with("--to", source.now().String()).fails("has no archive")

	f := place.follow(source)
	source.exec("INSERT INTO ticks VALUES (1)")
	f.Stop()
	restore.succeeds("WARNING", "--to latest", "1 table, 0 rows")
	latest.succeeds("restored the archive", "1 table, 1 row,")
	span := regexp.MustCompile(`(\d\S+Z) to (\d\S+Z)`).FindStringSubmatch(place.backup("--list"))
	restore.with("--to", span[1]).succeeds(span[1] + ": 1 table, 0 rows")
	restore.with("--to", span[2]).succeeds(span[2] + ": 1 table, 1 row,")

	source.exec("INSERT INTO ticks VALUES (2)")
	place.backup("--addr", source.address, "--exclude", "ticks")
	latest.succeeds("taken with --exclude", "1 table, 1 row,")
	place.backup("--addr", source.address)
	latest.succeeds("newer than the archive", "1 table, 2 rows")
	if output := restore.succeeds("2 rows"); strings.Contains(output, "WARNING") {
		t.Errorf("the archive ends before the backup, but:\n%s", output)
	}
}

func TestRestoreAroundDamage(t *testing.T) {
	t.Parallel()
	source, target, place := startNode(t), startTarget(t), newFolder(t)
	find := func(pattern string, except ...string) []string {
		names, err := filepath.Glob(filepath.Join(place.path, pattern))
		harness.NoError(t, err)
		return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(except, name) })
	}
	flip := func(names ...string) {
		for _, name := range names {
			content, err := os.ReadFile(name)
			harness.NoError(t, err)
			content[len(content)/2] ^= 1
			harness.NoError(t, os.WriteFile(name, content, 0o600))
		}
	}
	source.exec("CREATE TABLE a AS SELECT n FROM range(4) r (n)", "CREATE TABLE b AS SELECT 1 AS n")
	f := place.follow(source)
	firstFiles, firstManifest := find("data/public.a/*.arrow"), find("manifest-*")
	source.exec("UPDATE a SET n = 10 WHERE n = 1")
	f.Stop()
	f = place.follow(source, "--base-every", "1s")
	f.await("a second base", func(ctx context.Context) error {
		if bases := find("archive/bases/*.json"); len(bases) < 2 {
			_, err := source.sql.Exec(ctx, "INSERT INTO ticks VALUES (1)")
			return errors.Join(err, fmt.Errorf("the bases are %q", bases))
		}
		return nil
	})
	f.Stop()
	earlierChanges := find("archive/rows/*")
	f = place.follow(source)
	source.exec("DELETE FROM a WHERE n = 10")
	want := source.snapshot()
	f.Stop()
	restore := restoreCommand{place, []string{"--addr", target.address, "--to", want.at.String(), "--replace"}}

	records := find("archive/log/*.json")
	last, latest := records[len(records)-1], restoreCommand{place, []string{"--addr", target.address, "--to", "latest", "--take-over"}}
	flip(last)
	latest.fails(last, "give up the later commits with --to 2")
	flip(last)
	harness.NoError(t, os.Rename(filepath.Join(place.path, "archive/log"), filepath.Join(place.path, "moved")))
	latest.fails("is missing", "leave out --to")
	harness.NoError(t, os.Rename(filepath.Join(place.path, "moved"), filepath.Join(place.path, "archive/log")))

	changes := find("archive/rows/*", earlierChanges...)
	flip(changes...)
	restoreCommand{place, []string{"--verify", "--to", "latest"}}.fails(changes[0])
	restore.fails("table public.a", changes[0], "nothing was restored")
	harness.ExpectRows(t, target.sql, countPublicTables, "0")
	restore.with("--continue-on-error").fails("a part of the archive", "skipped:\n  table public.a")
	harness.ExpectRows(t, target.sql, "SELECT n FROM b", "1")
	flip(changes...)

	laterFiles := find("data/public.a/*.arrow", firstFiles...)
	for _, damaged := range [][]string{find("manifest-*", firstManifest...), laterFiles} {
		flip(damaged...)
		restore.succeeds("earlier base backup " + filepath.Base(firstManifest[0]))
		harness.NoError(t, want.compare(target))
		flip(damaged...)
	}
	flip(slices.Concat(firstFiles, laterFiles)...)
	restore.fails("table public.a", "does not match its checksum", "nothing was restored")
}

func TestRestoreATableWhoseTypesHaveChanged(t *testing.T) {
	t.Parallel()
	source, target, place := startNode(t), startTarget(t), newFolder(t)
	source.exec(`CREATE TYPE m AS ENUM ('a', 'b'); CREATE DOMAIN dm AS m; CREATE DOMAIN ddm AS dm; CREATE TABLE t (d ddm); INSERT INTO t VALUES ('b');
		CREATE SCHEMA s; CREATE TYPE e AS ENUM ('p'); CREATE TYPE s.e AS ENUM ('q'); CREATE TABLE twins (x e, y s.e);
		CREATE DOMAIN n AS int; CREATE TABLE numbers (x n); CREATE TABLE u (d ddm); INSERT INTO u VALUES ('b');
		CREATE FUNCTION f() RETURNS int LANGUAGE sql RETURN 7; CREATE VIEW v AS SELECT f()`)
	place.follow(source, "--exclude", "later*").Stop()
	restore := restoreCommand{place, []string{"--to", "latest"}}
	empty, live := restore.with("--addr", target.address), restore.with("--addr", source.address)

	live.with("--table", "t", "--into", "same").succeeds()
	source.exec("ALTER TYPE m RENAME VALUE 'b' TO 'c'")
	for range 2 {
		live.with("--table", "t", "--into", "rescue", "--replace").succeeds()
		harness.ExpectRows(t, source.sql, "SELECT a.d, b.d, c.d FROM t a, same.t b, rescue.t c", "c,c,b")
	}
	live.with("--table", "u", "--into", "rescue").succeeds()
	harness.ExpectRows(t, source.sql, "SELECT d FROM rescue.t JOIN rescue.u USING (d)", "b")
	source.exec("CREATE ROLE other; ALTER FUNCTION f() OWNER TO other")
	live.with("--table", "v", "--replace").succeeds()
	harness.ExpectRows(t, source.sql, "TABLE v", "7")
	source.exec("ALTER DOMAIN n ADD CHECK (VALUE > 5)")
	live.with("--table", "numbers", "--replace").succeeds("public.n is replaced")
	empty.with("--table", "twins", "--into", "rescue").fails("public.e and type s.e would get the same name", "42710")
	empty.succeeds("the archive was taken without later*")
}
