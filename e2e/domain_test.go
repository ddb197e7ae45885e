package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

func createDomains(t *testing.T, c *client.Client) {
	t.Helper()
	script, err := os.ReadFile("testdata/domains.sql")
	harness.NoError(t, err)
	for statement := range strings.SplitSeq(strings.TrimSuffix(string(script), ";\n"), ";") {
		harness.MustExec(t, c, statement)
	}
}

// expectDomains checks the defaults and constraints of a copy of the table of createDomains.
func expectDomains(t *testing.T, c *client.Client, table string) {
	t.Helper()
	harness.ExpectRows(t, c, "INSERT INTO "+table+" DEFAULT VALUES RETURNING uuid_extract_version(id), m, n, c, coalesce(blank, '-')", "4,ok,2,a,-")
	for values, code := range map[string]string{"'sad', 2": "23514", "'ok', 3": "23514", "'ok', 6": "23514", "'ok', 10": "23514", "'ok', NULL": "23502"} {
		harness.Refused(t, c, "INSERT INTO "+table+" (m, n) VALUES ("+values+")", code)
	}
}

func TestDomainsAndExtensionsSurvive(t *testing.T) {
	t.Parallel()
	data, folder := t.TempDir(), t.TempDir()
	from, to := harness.StartDev(t, data), harness.StartDev(t, ":memory:")
	createDomains(t, harness.Dial(t, from.Flight))
	from.Stop()
	from = harness.StartDev(t, data)
	expectDomains(t, harness.Dial(t, from.Flight), "t")
	exitsWith(t, 0, []string{"backup", folder, "--addr", from.Flight})

	// One table brings its domains, and whole extensions.
	target, restore := harness.Dial(t, to.Flight), []string{"restore", folder, "--addr", to.Flight}
	exitsWith(t, 0, append(restore, "--table", "t"))
	harness.ExpectRows(t, target, "SELECT uuid_extract_version(uuid_ns_dns())", "1")
	exitsWith(t, 0, append(restore, "--replace"))
	expectDomains(t, target, "t")
	harness.ExpectRows(t, target, "SELECT max(n) FROM v", "8")
	harness.ExpectRows(t, target, "SELECT obj_description(oid, 'pg_extension') FROM pg_extension WHERE extname = 'pgcrypto'", "keys")

	// The backup's rows violate the target's domain, so they get their own.
	harness.MustExec(t, target, "DELETE FROM t; ALTER DOMAIN twos ADD CHECK (VALUE > 4)")
	exitsWith(t, 0, append(restore, "--table", "t", "--into", "beside"))
	expectDomains(t, target, "beside.t")
}

func TestDomainsInLoads(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	s := harness.StartDev(t, ":memory:", "--file-roots", folder)
	c, file := harness.Dial(t, s.Flight), filepath.Join(folder, "rows.csv")
	createDomains(t, c)
	copyRows, load := "COPY t (n, at) FROM '"+file+"' (HEADER)", []string{"load", file, "--table", "t", "--addr", s.Flight}
	harness.NoError(t, os.WriteFile(file, []byte("n,at\n3,01:00:00\n"), 0o600))
	harness.Refused(t, c, copyRows, "23514")
	exitsWith(t, 1, load, "23514")
	harness.NoError(t, os.WriteFile(file, []byte("n,at\n8,01:00:00.0005\n"), 0o600))
	harness.MustExec(t, c, copyRows)
	exitsWith(t, 0, load)
	harness.ExpectRows(t, c, "SELECT count(*), min(c) FROM t WHERE n = 8 AND at = '01:00:00.001'", "2,a")
}

func TestDomainConstraintsUnderWriters(t *testing.T) {
	t.Parallel()
	s := harness.StartDev(t, ":memory:")
	owner, writer := harness.Dial(t, s.Flight), harness.Dial(t, s.Flight)
	const add, drop = "ALTER DOMAIN d ADD CHECK (VALUE > 0)", "ALTER DOMAIN d DROP CONSTRAINT IF EXISTS d_check"
	harness.MustExec(t, owner, "CREATE DOMAIN d AS int; CREATE DOMAIN e AS d; CREATE TABLE t (n e)")

	// Neither side sees the other's table or constraint, so the later commit fails.
	harness.MustExec(t, writer, "BEGIN; CREATE TABLE late (n e); INSERT INTO late VALUES (0)")
	harness.MustExec(t, owner, add)
	harness.Refused(t, writer, "COMMIT", "40001")
	harness.MustExec(t, owner, drop)
	harness.MustExec(t, owner, "BEGIN; "+add)
	harness.MustExec(t, writer, "CREATE TABLE late AS SELECT 0::e AS n")
	harness.Refused(t, owner, "COMMIT", "40001")
	harness.MustExec(t, owner, "DROP TABLE late")

	for round := range 10 {
		var group sync.WaitGroup
		var written error
		group.Go(func() {
			for n := round; n >= 0 && written == nil; n-- {
				_, written = writer.Exec(t.Context(), fmt.Sprintf("INSERT INTO t VALUES (%d)", n))
			}
		})
		_, added := owner.Exec(t.Context(), add)
		if group.Wait(); (written == nil) == (added == nil) {
			t.Fatalf("exactly one must fail: the insert of 0 gives %v, and the constraint %v", written, added)
		}
		harness.MustExec(t, owner, drop+"; DELETE FROM t")
	}
}
