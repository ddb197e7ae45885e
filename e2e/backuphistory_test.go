package e2e

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/catalog"
	"skein/e2e/internal/harness"
	"skein/e2e/internal/randomsql"
	"skein/internal/cli/client"
)

var backupRounds = flag.Int("backup.rounds", 6, "how many backups TestRandomHistoriesOfBackups takes for each seed")

// backupHistory changes a table of each kind at random.
type backupHistory struct {
	*backupRig
	random      *rand.Rand
	writes      *randomsql.Generator
	data, older string // the source's directory, and an earlier copy of it
	nextID      int
}

const exactNumerics = "SET numeric_rules = 'postgresql'"

var historyTables = []string{"hashed", "keyless", "ranged", "sorted"}

// Each backup of a random history restores exactly, whatever it shares with the earlier ones.
func TestRandomHistoriesOfBackups(t *testing.T) {
	t.Parallel()
	for seed := *backupFirstSeed; seed < *backupFirstSeed+*backupSeeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			h := startBackupHistory(t, seed)
			for range *backupRounds {
				flags := [][]string{nil, nil, {"--keep", "1"}, {"--keep", "2"}, {"--keep", "2"}, {"--erase-after", "0"}}[h.random.IntN(6)]
				t.Log(flags, h.backup(flags...).output)
				for _, c := range []*client.Client{h.source, h.target} {
					harness.MustExec(t, c, exactNumerics)
				}
				h.expectRestores("SELECT n::text, * FROM keyless") // It must keep its order.
				for _, table := range []string{"hashed", "ranged", "sorted"} {
					h.expectSame("SELECT n::text, * FROM "+table, slices.Sort)
				}
				for range 3 + h.random.IntN(10) {
					h.change(historyTables[h.random.IntN(len(historyTables))])
				}
				h.disturb()
			}
			succeeds(t, "is intact", "backup", h.place, "--verify")
		})
	}
}

func startBackupHistory(t *testing.T, seed uint64) *backupHistory {
	h := &backupHistory{random: rand.New(rand.NewPCG(seed, 0)), writes: randomsql.New(seed), data: t.TempDir()}
	h.backupRig = newBackupRig(t, h.data)
	if seed%2 == 0 {
		h.encrypted()
	}
	h.exec(exactNumerics)
	h.exec("CREATE TYPE mood AS ENUM ('sad', 'glad')")
	for _, table := range historyTables {
		h.exec(`CREATE TABLE %s (id bigint, visitor int, f float8, n numeric, j json, b jsonb, l int[], m mood, u uuid, iv interval, ok boolean
			%s history_retention = '%ds', auto_split = false)`, table, tableKinds[table], 3600*h.random.IntN(2))
	}
	h.exec("INSERT INTO keyless (id) SELECT 0 FROM range(518000)")
	h.exec("TRUNCATE keyless") // Its rows then lie in two chunks.
	for _, table := range historyTables {
		h.insert(table, 12_000)
	}
	return h
}

// insert adds rows with values that are easy to get wrong. The tables without a key get each row twice.
func (h *backupHistory) insert(table string, rows int) {
	id := "k"
	if table == "keyless" || table == "sorted" {
		id = "k / 2"
	}
	h.exec(exactNumerics) // The session may be new.
	h.t.Logf("inserting %d rows into %s", rows, table)
	h.exec(`INSERT INTO %s (id, visitor, f, n, j, b, l, m, u, iv, ok)
		SELECT i, (i * 7919) %% 101, (ARRAY['NaN', '-0', '0', '1.5', NULL])[i %% 5 + 1]::float8, (ARRAY['1.0', '1.00', '1e10', NULL])[i %% 4 + 1]::numeric,
			('{"b":  ' || i %% 7 || ', "a": 1.50}')::json, ('{"k": ' || i %% 3 || '}')::jsonb, CASE WHEN i %% 6 > 0 THEN ARRAY[i::int, NULL] END,
			(ARRAY['sad', 'glad', NULL])[i %% 3 + 1]::mood, md5(i::text)::uuid, interval '1 day' * (i %% 2), nullif(i %% 3, 2) = 0
		FROM (SELECT %s AS i FROM range(%d, %d) r(k)) s`, table, id, h.nextID, h.nextID+rows)
	h.nextID += rows
}

// run logs and runs a statement. The server may refuse it, as it does the split of an empty tablet.
func (h *backupHistory) run(format string, args ...any) {
	statement := fmt.Sprintf(format, args...)
	code := refusalOf(h.t, h.source, statement)
	if strings.HasPrefix(code, "42") {
		h.t.Fatalf("%s: SQLSTATE %s", statement, code)
	}
	h.t.Logf("%s %.90q", code, statement)
}

func (h *backupHistory) change(table string) {
	tablets := h.tablets(table)
	at := h.random.IntN(len(tablets))
	switch n := h.random.IntN(100); {
	case n < 15:
		h.insert(table, 1<<h.random.IntN(14))
	case n < 35:
		h.run("DELETE FROM %s WHERE visitor = %d", table, h.random.IntN(101))
	case n < 40:
		h.run("DELETE FROM %s WHERE id < (SELECT min(id) FROM %[1]s) + %d", table, h.random.IntN(3000))
	case n < 50:
		h.run("UPDATE %s SET f = %d WHERE visitor = %[2]d", table, h.random.IntN(101))
	case n < 54: // It is large enough for a patch, which must not pass the rows' origins on.
		h.run("UPDATE %s SET f = %d WHERE visitor > 20", table, h.random.IntN(1000))
	case n < 72:
		h.run("CALL skein.split_tablet(%s)", tablets[at])
	case n < 82 && at > 0:
		h.run("CALL skein.merge_tablets(%s, %s)", tablets[at-1], tablets[at])
	case n < 92:
		h.run("VACUUM %s", table)
	case n < 93:
		h.run("TRUNCATE %s", table)
		h.insert(table, 9000)
	case n < 95: // The new column has the name and the type of the old one.
		h.run("ALTER TABLE %s DROP COLUMN IF EXISTS late; ALTER TABLE %[1]s ADD late int DEFAULT %d", table, h.random.IntN(1000))
	default:
		tables := dumpOf(h.t, h.source).Tables
		statement := h.writes.Write(tables[slices.IndexFunc(tables, func(t *catalog.Table) bool { return t.Name == table })])
		h.t.Logf("%s %.90q", refusalOf(h.t, h.source, statement), statement)
	}
}

// disturb sometimes restarts the source, returns it to an older copy, or removes a file of the location.
func (h *backupHistory) disturb() {
	switch n := h.random.IntN(10); {
	case n == 0 && h.older == "":
		h.t.Log("restart")
		h.older = h.t.TempDir()
		h.restart(harness.Binary, h.data, func() { copyDirectory(h.t, h.data, h.older) })
	case n <= 1 && h.older != "":
		h.t.Log("reset")
		h.restart(harness.Binary, h.data, func() { copyDirectory(h.t, h.older, h.data) })
		h.insert("keyless", 5000)
	case n == 2:
		if ids := glob(h.t, h.place, "data", "*", "*.ids"); len(ids) > 0 {
			lost := ids[h.random.IntN(len(ids))]
			h.t.Log("removing", filepath.Base(lost))
			harness.NoError(h.t, os.Remove(lost))
		}
	}
}
