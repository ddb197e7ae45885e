package sorting

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

var (
	seed   = flag.Uint64("seed", 1, "seed of the random statements")
	rounds = flag.Int("rounds", 2, "rounds of TestRandomHistory, each of which ends with a crash")
)

func TestRandomHistory(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		h := &history{db, newGenerator(*seed, db.batch, 1)}
		db.createTables()
		for range 4 {
			db.both(h.insert(db.batch))
		}
		for round := range *rounds {
			if h.round(round); testtier.Reduced(t) {
				break
			}
		}
		for range 4 { // Only a table that was split can be merged.
			h.reshape()
			db.both(digests(""))
		}
		db.checkBackup()
	})
}

type history struct {
	db *database
	*generator
}

// moment is a time, with the digests of the tables then.
type moment struct{ time, digests string }

func (h *history) now() moment {
	return moment{h.db.must("SELECT quote_literal(now())"), h.db.both(digests(""))}
}

// round takes each kind of step in a random order. An open transaction keeps the history that VACUUM would discard.
func (h *history) round(number int) {
	db, reader := h.db, h.db.connect()
	reader.must("BEGIN ISOLATION LEVEL REPEATABLE READ")
	before := reader.both(digests(""))
	db.both("REFRESH MATERIALIZED VIEW @.totals")
	moments := []moment{h.now()}
	steps := []func(){h.writes, h.writes, h.transaction, h.transaction, h.locks, h.conflict, h.duplicates, h.changeKey, h.reshape, db.sort}
	for _, i := range h.Perm(len(steps)) {
		steps[i]()
		moments = append(moments, h.now())
		db.both(h.query())
		reader.both(h.query())
	}
	db.sort()
	moments = append(moments, h.now())
	reader.expect(in("sorted", digests("")), before)
	h.checkPast(moments)
	h.checkView()
	db.checkReplicas()
	reader.must("COMMIT")
	db.sort() // A run with a wholly deleted segment has waited for the reader.
	db.awaitSorted()

	h.writes()
	last := h.now()
	db.crash(number % harness.Workers)
	db.checkReplicas()
	db.expect(in("sorted", digests("")), last.digests)
	db.sort()
	for range 10 {
		db.both(h.query())
	}
}

func (h *history) writes() {
	for range 3 {
		h.db.both(h.write())
	}
}

// transaction has its rows sorted after each statement.
func (h *history) transaction() {
	h.db.both(h.insert(h.count()))
	tx := h.db.connect()
	defer tx.close()
	tx.must("BEGIN ISOLATION LEVEL " + pick(h.generator, "READ COMMITTED", "REPEATABLE READ"))
	for range 3 {
		tx.must("SAVEPOINT s")
		tx.both(h.write())
		h.resort()
		tx.both(h.query())
		tx.must(pick(h.generator, "RELEASE s", "RELEASE s", "RELEASE s", "ROLLBACK TO s"))
	}
	tx.both(digests(""))
	tx.must(pick(h.generator, "COMMIT", "COMMIT", "COMMIT", "ROLLBACK"))
}

func (h *history) changeKey() {
	h.db.must(in("sorted", h.alterKey()))
}

func (g *generator) alterKey() string {
	set := "SET (sort_key = '" + pick(g, sortKeys...) + "')"
	return "ALTER TABLE " + g.table() + " " + pick(g, set, set, set, set, "RESET (sort_key)")
}

// resort moves most rows of a table.
func (h *history) resort() {
	h.changeKey()
	h.db.sort()
}

// locks checks that locks stay on their rows, and on no others.
func (h *history) locks() {
	h.db.both(h.insert(60))
	holder, recent := h.db.connect(), fmt.Sprintf("SELECT id FROM %s WHERE id >= %d", in("sorted", h.table()), h.next-100)
	defer holder.close()
	holder.must("BEGIN; " + recent + " AND n % 2 = 0 FOR UPDATE")
	h.resort()
	h.db.expect(recent+" ORDER BY id FOR UPDATE SKIP LOCKED", h.db.must(recent+" AND n % 2 <> 0 ORDER BY id"))
	h.db.refused(recent+" FOR UPDATE NOWAIT", "55P03")
	holder.must("COMMIT")
}

// conflict checks that sorting hides no concurrent update.
func (h *history) conflict() {
	h.db.both(h.insert(30))
	late, update := h.db.connect(), fmt.Sprintf("UPDATE %s SET n = n + 1 WHERE id = %d", h.table(), h.next-10)
	defer late.close()
	late.must("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM sorted.events")
	h.db.both(update)
	h.db.sort()
	late.refused(in("sorted", update)+"; COMMIT", "40001")
}

func (h *history) duplicates() {
	for _, list := range []string{"id, NULL::bigint", "-id, serial"} {
		stored := fmt.Sprintf("SELECT %s FROM plain.events ORDER BY abs(id - %d) LIMIT %d", list, h.id(), h.count())
		h.db.refused("INSERT INTO sorted.events (id, serial) "+stored, "23505")
	}
}

// reshape splits or merges tablets under a transaction that has changed a few rows. A split would wait for a larger write.
func (h *history) reshape() {
	table, tx := pick(h.generator, "events", "log"), h.db.connect()
	defer tx.close()
	h.db.must("ALTER TABLE sorted." + table + " SET (auto_split = false)")
	h.db.sort()
	tx.must("BEGIN")
	tx.both(fmt.Sprintf("UPDATE @.%s SET n = n + 1 WHERE id IN (%d, %d, %d, %d)", table, h.id(), h.id(), h.id(), h.id()))
	list := "SELECT tablet_id FROM skein.tablets WHERE table_schema = 'sorted' AND table_name = '" + table + "' ORDER BY "
	if tablets := strings.Fields(h.db.must(list + "bucket_low, tablet_id")); len(tablets) > 1 && h.IntN(2) == 0 {
		h.db.must("CALL skein.merge_tablets(" + tablets[0] + ", " + tablets[1] + ")")
	} else {
		h.db.must("CALL skein.split_tablet(" + h.db.must(list+"row_count DESC LIMIT 1") + ")")
	}
	tx.must("COMMIT")
}

// checkPast reads each moment, and the changes that have led to it.
func (h *history) checkPast(moments []moment) {
	for i, m := range moments {
		h.db.expect(in("sorted", digests(" AS OF SYSTEM TIME "+m.time)), m.digests)
		if i > 0 {
			feed := fmt.Sprintf("changes('%s', %s, %s)", h.table(), moments[pick(h.generator, i-1, h.IntN(i))].time, m.time)
			h.db.both(digest(feed) + " GROUP BY _change ORDER BY _change")
		}
	}
}

func (h *history) checkView() {
	h.db.both("REFRESH MATERIALIZED VIEW @.totals")
	h.db.expect("SELECT * FROM sorted.totals ORDER BY 1, 2", h.db.both(totalsQuery+" ORDER BY 1, 2"))
	h.db.both(h.insert(5) + fmt.Sprint("; DELETE FROM @.events WHERE id = ", h.id()))
	h.resort()
	h.db.both("REFRESH MATERIALIZED VIEW @.totals")
	h.db.expect("SELECT DISTINCT last_mode FROM skein.materialized_views", "incremental")
	h.db.both("SELECT * FROM @.totals ORDER BY 1, 2")
}

// checkBackup restores a backup into a new node.
func (db *database) checkBackup() {
	folder, target := db.t.TempDir(), startNode(db.t, 0)
	for _, command := range [][]string{{"backup", folder, "--addr", db.flight}, {"restore", folder, "--addr", target.flight}} {
		if _, log, code := harness.Command(db.t, "", command...); code != 0 {
			db.t.Fatalf("%s: %s", command[0], log)
		}
	}
	const keys = "SELECT table_name, sort_key FROM skein.tables WHERE table_schema = 'sorted' ORDER BY 1"
	target.expect(keys, db.must(keys))
	target.sort()
	target.awaitSorted()
	target.expect(in("sorted", digests("")), db.both(digests("")))
}
