package e2e

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"skein/e2e/internal/harness"
	"skein/internal/base/compat"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// release describes the data directories that a release wrote, under another host name and
// path. See testdata/released/README.md.
type release struct {
	commit, cluster string
	workers         []string
	use             func(*testing.T, *client.Client) // checks the tables, and changes them
	query, answer   string                           // check those changes
}

var (
	release5dc2c47 = release{"5dc2c47", "test", []string{"worker1", "worker2", "worker3"}, useTablesOf5dc2c47, "SELECT count(*) FROM keyless", "900"}
	releaseFe1c4ab = release{"fe1c4ab", "skein", []string{"w0", "w1", "w2"}, useTablesOfFe1c4ab, "SELECT n FROM shop.totals", "2671"}
	release512b66b = release{"512b66b", "test", []string{"worker1", "worker2", "worker3"}, useTablesAndHistoryOf512b66b, "SELECT count(*) FROM people", "301"}
	release25cb0e2 = release{"25cb0e2", "test", []string{"worker1", "worker2", "worker3"}, useTablesAndHistoryOf25cb0e2, "SELECT count(*) FROM app.invoices", "43"}
	// Release 0.4 has written to the directories of release 0.3, and the upgrade was never finalized.
	releaseUnfinalized = release{"unfinalized", "test", []string{"worker1", "worker2", "worker3"}, useUnfinalizedTables, "SELECT count(*) FROM later.bulk", "75000"}

	releases = []release{release5dc2c47, releaseFe1c4ab, release512b66b, release25cb0e2, releaseUnfinalized, release15cc590, release0d0e464}
)

// unpack returns a directory of the release's archive.
func (r release) unpack(t *testing.T, name string) string {
	t.Helper()
	return harness.Unpack(t, r.commit, name)
}

// useDirectories gives the workers of a planned cluster the release's directories.
func (r release) useDirectories(c *harness.Cluster) {
	for i, name := range r.workers {
		c.SetWorkerFlag(i, "--cluster", r.cluster)
		c.SetWorkerFlag(i, "--data", r.unpack(c.T, name))
	}
}

func forEachRelease(t *testing.T, test func(*testing.T, release)) {
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

func useTablesOf5dc2c47(t *testing.T, c *client.Client) {
	t.Helper()
	harness.ExpectAnswer(t, c, "SELECT count(*), sum(id), sum(price), sum(added) FROM keyless WHERE name = 'name ' || id", "1800,1800000,89987.50,12600")
	harness.ExpectAnswer(t, c, "SELECT count(*), sum(k) FROM other.keyed WHERE v = 'v' || k", "300,45150")
	harness.ExpectAnswer(t, c, "SELECT a FROM truncated", "3")
	harness.MustExec(t, c, "CREATE TABLE dropped (a INTEGER)")
	harness.MustExec(t, c, "UPDATE other.keyed SET v = 'new' WHERE k <= 10")
	harness.MustExec(t, c, "DELETE FROM keyless WHERE id > 1000")
	harness.ExpectAnswer(t, c, "SELECT (SELECT count(*) FROM other.keyed WHERE v = 'new'), count(*) FROM keyless", "10,900")
}

func useTablesOfFe1c4ab(t *testing.T, c *client.Client) {
	t.Helper()
	for statement, want := range map[string]string{
		"SELECT * FROM shop.totals": "2700,1737257.50",
		"SELECT * FROM shop.frozen": "90",
		"SELECT count(*), sum((profile ->> 'n')::int), count(DISTINCT tags[1]) FROM shop.customers": "90,4500,3",
		"SELECT count(*) FROM shop.orders WHERE customer = 7":                                       "30",
		"SELECT count(*), sum(v) FROM bulk":                                                         "400001,199800005",
		"SELECT has_table_privilege('readers', 'shop.totals', 'SELECT')":                            "true",
		"SELECT obj_description('bulk'::regclass)":                                                  "kept",
	} {
		harness.ExpectAnswer(t, c, statement, want)
	}
	harness.Refused(t, c, "INSERT INTO shop.customers (email) VALUES ('c1@example.org')", "23505")
	harness.Refused(t, c, "INSERT INTO shop.customers (email) VALUES ('')", "23514")
	harness.Refused(t, c, "INSERT INTO shop.orders (id, customer) VALUES (9000, 10)", "23503")
	harness.ExpectRows(t, c, "INSERT INTO shop.customers (email) VALUES ('new') RETURNING id > 100", "true")
	harness.MustExec(t, c, "BEGIN; DELETE FROM shop.customers WHERE id = 7; INSERT INTO shop.orders (id, customer, net) VALUES (9000, 1, 2); COMMIT")
	harness.ExpectRows(t, c, "SELECT gross FROM shop.orders WHERE id = 9000", "4.00")
}

func useTablesOf512b66b(t *testing.T, c *client.Client) {
	t.Helper()
	for statement, want := range map[string]string{
		"SELECT count(*), count(*) FILTER (WHERE feels > 'sad'), max(seen) FROM people": "300,200,2026-01-13 12:00:00",
		"SELECT count(*), sum(id), sum(v), count(DISTINCT label) FROM wide":             "18001,180000000,918005,46",
		"SELECT mean = 4 FROM average":                                                  "true",
		"SELECT a FROM report":                                                          "2",
		"SELECT seen FROM events":                                                       "2024-03-10 02:30:00",
		"SELECT has_table_privilege('analyst', 'people', 'SELECT')":                     "true",
	} {
		harness.ExpectAnswer(t, c, statement, want)
	}
	harness.Refused(t, c, "INSERT INTO people (name) VALUES ('p1')", "23505")
	harness.ExpectRows(t, c, "INSERT INTO people (name, feels) VALUES ('new', 'fine') RETURNING id > 300", "true")
}

// useTablesAndHistoryOf512b66b also brings back a table, whose history lasts until December 2036.
func useTablesAndHistoryOf512b66b(t *testing.T, c *client.Client) {
	t.Helper()
	useTablesOf512b66b(t, c)
	harness.MustExec(t, c, "UNDROP TABLE pets")
	harness.ExpectAnswer(t, c, "SELECT count(*), sum(owner) FROM pets", "50,1275")
	harness.Refused(t, c, "INSERT INTO pets VALUES (51, 999)", "23503")
}

func useTablesOf25cb0e2(t *testing.T, c *client.Client) {
	t.Helper()
	for statement, want := range map[string]string{
		"SELECT count(*), sum(balance), sum(price), max(ticket), count(*) FILTER (WHERE plan > 'free') FROM app.accounts": "120,907.500000000,10890.00,695,80",
		"SELECT max(wait)::text, max(seen)::text, count(DISTINCT note) FROM app.accounts":                                 "infinity,2026-01-01 00:00:00.123,120",
		"SELECT length(code), count(*) FROM app.accounts GROUP BY 1 ORDER BY 1":                                           "2,60 4,60",
		"SELECT id FROM app.accounts WHERE price = 15":                                                                    "10",
		"SELECT id FROM app.accounts WHERE app.folded(login) = 'user7'":                                                   "7",
		"SELECT count(*), sum(id) FROM app.thinned":                                                                       "2001,20010000",
		"SELECT name, length(note), length(code), price FROM app.items ORDER BY id":                                       "rope,5,2,1.50 tent,,4,20.00 lamp,0,4,",
		"SELECT amount FROM app.items WHERE name = 'tent'":                                                                "12345678.0000000010000000000",
		"SELECT quarter, more FROM app.shares WHERE id = 1":                                                               "0.3750000000000000000,2.250",
		"SELECT name, half FROM app.recent":                                                                               "tent,6172839.0000000005000000000",
		"SELECT * FROM app.sums":                                                                                          "12345681.2500000010000000000,10.7500000000000000",
		"SELECT whole, fraction, floor(decade) FROM app.halves":                                                           "3,3.5,202",
		"SELECT n FROM app.late":                                                                                          "25", // The view has recorded no time zone, so the reader's applies.
		"SELECT count(*) FROM pg_indexes WHERE indexname IN ('accounts_login', 'accounts_price', 'items_price')":          "3",
	} {
		harness.ExpectAnswer(t, c, statement, want)
	}
	harness.MustExec(t, c, "REVOKE pg_all_access FROM PUBLIC; SET ROLE clerk; SET app.tenant = 1")
	harness.ExpectAnswer(t, c, "SELECT count(*) FROM app.logins", "40")
	harness.Refused(t, c, "SELECT balance FROM app.accounts", "42501")
	harness.MustExec(t, c, "RESET ROLE")
	harness.Refused(t, c, "INSERT INTO app.accounts (tenant, login) VALUES (1, 'USER1')", "23505")
	harness.Refused(t, c, "INSERT INTO app.accounts (tenant, code) VALUES (1, 'abcde')", "22001")
	harness.Refused(t, c, "INSERT INTO app.items (name) VALUES ('rope')", "23505")
	harness.Refused(t, c, "INSERT INTO app.invoices (id, account) VALUES (99, 999)", "23503")
	harness.ExpectRows(t, c, "INSERT INTO app.accounts (tenant, login, plan) VALUES (1, 'new', 'max') RETURNING id > 120, ticket > 695", "true,true")
	harness.MustExec(t, c, "REFRESH MATERIALIZED VIEW app.sums")
	harness.MustExec(t, c, "DELETE FROM app.accounts WHERE id = 5")
	harness.ExpectAnswer(t, c, "SELECT count(*) FROM app.invoices", "43")
}

// useTablesAndHistoryOf25cb0e2 also brings back a table, whose history lasts until December 2036.
func useTablesAndHistoryOf25cb0e2(t *testing.T, c *client.Client) {
	t.Helper()
	useTablesOf25cb0e2(t, c)
	harness.MustExec(t, c, "UNDROP TABLE app.drafts")
	harness.ExpectAnswer(t, c, "SELECT count(*), sum(invoice) FROM app.drafts", "2,3")
	harness.Refused(t, c, "INSERT INTO app.drafts VALUES (3, 999)", "23503")
}

// useUnfinalizedTables also deletes the rows that the open transaction had deleted when the servers were killed.
func useUnfinalizedTables(t *testing.T, c *client.Client) {
	t.Helper()
	harness.ExpectAnswer(t, c, "SELECT DISTINCT active_version FROM skein.versions", fmt.Sprint(versionOf512b66b))
	useTablesAndHistoryOf512b66b(t, c)
	harness.ExpectAnswer(t, c, "SELECT count(*), sum(v), min(note) FROM later.keyed", "3000,1000,added")
	harness.ExpectAnswer(t, c, "SELECT count(*), sum(id) FROM later.bulk", "300000,60000000000")
	harness.MustExec(t, c, "UNDROP TABLE later.dropped")
	for table, want := range map[string]string{"later.undropped": "3,7", "later.dropped": "1,3"} {
		harness.ExpectAnswer(t, c, "SELECT count(*), sum(id) FROM "+table, want)
		harness.Refused(t, c, "INSERT INTO "+table+" VALUES (9999)", "23503")
	}
	harness.MustExec(t, c, "DELETE FROM later.bulk WHERE id > 100000")
}

// finalize ends the upgrade from any release, and checks that this build's version is active.
func finalize(t *testing.T, c *client.Client) {
	t.Helper()
	harness.MustExec(t, c, "CALL skein.finalize_upgrade()")
	harness.ExpectAnswer(t, c, "SELECT DISTINCT version, active_version, state FROM skein.versions", fmt.Sprintf("%[1]d,%[1]d,current", compat.Version))
}

func TestReleasedDevDirectory(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(t *testing.T, r release) {
		dir := r.unpack(t, "dev")
		server := harness.StartDev(t, dir)
		r.use(t, harness.Dial(t, server.Flight))
		finalize(t, harness.Dial(t, server.Flight))
		harness.AwaitConsistent(t, harness.Dial(t, server.Flight))
		server.Kill()
		moved := filepath.Join(t.TempDir(), "moved")
		harness.NoError(t, os.Rename(dir, moved))
		if out, stderr, code := harness.Command(t, "", "admin", "check", moved); code != 0 {
			t.Fatal(out, stderr)
		}
		harness.ExpectAnswer(t, harness.Dial(t, harness.StartDev(t, moved).Flight), r.query, r.answer)
	})
}

func TestReleasedDirectoryWithOversizedDelete(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, release5dc2c47.unpack(t, "stuck")).Flight)
	harness.ExpectAnswer(t, c, "SELECT doomed, count(*) FROM v GROUP BY doomed", "false,100624579")
}

func TestReleasedClusterDirectories(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	forEachRelease(t, func(t *testing.T, r release) {
		c := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 1)
		r.useDirectories(c)
		c.StartAll()
		c.AwaitAll()
		conn := harness.Dial(t, c.Flight)
		r.use(t, conn)
		finalize(t, conn)
		harness.AwaitConsistent(t, conn)
		for _, worker := range c.Workers {
			worker.Kill()
		}
		for i := range c.Workers {
			c.StartWorker(i)
		}
		harness.ExpectAnswer(t, conn, r.query, r.answer)
	})
}

func TestReleasedBackup(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	succeeds(t, "3 tables", "restore", releaseFe1c4ab.unpack(t, "backup"), "--addr", server.Flight)
	releaseFe1c4ab.use(t, harness.Dial(t, server.Flight))
	succeeds(t, "4 tables", "restore", release512b66b.unpack(t, "backup"), "--addr", server.Flight)
	useTablesOf512b66b(t, harness.Dial(t, server.Flight))
	succeeds(t, "5 tables", "restore", release25cb0e2.unpack(t, "backup"), "--addr", server.Flight)
	useTablesOf25cb0e2(t, harness.Dial(t, server.Flight))
}

// A start that cannot convert the Raft logs leaves the whole directory to the earlier release.
func TestRefusedConversionChangesNothing(t *testing.T) {
	t.Parallel()
	dir := releaseFe1c4ab.unpack(t, "dev")
	harness.NoError(t, os.Remove(glob(t, dir, "worker/raft/*/*/logdb-3/CURRENT")[0]))
	sums := func() map[string][sha256.Size]byte {
		all := fileSums(t, dir)
		maps.DeleteFunc(all, func(path string, _ [sha256.Size]byte) bool { return filepath.Base(path) == "LOCK.skein" })
		return all
	}
	before := sums()
	failsWith(t, "logdb-3 lack the file that names their manifest (SQLSTATE XX001)", "dev", "--data", dir, "--flight", "127.0.0.1:0", "--http", "")
	if diff := cmp.Diff(before, sums()); diff != "" {
		t.Error(diff)
	}
}
