package views

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// scenario is everything that a seed decides.
type scenario struct {
	numericRules string
	viewTablets  int
	setup        []write
	views        []*relation // each after those that it reads
	rounds       []round
}

// write is SQL that changes a table.
type write struct {
	table    *relation
	sql      string
	rewrites bool // whether it ends the table's change feed
}

// event is what accompanies the refreshes of a round.
type event int

const (
	calm     event = iota
	writers        // The round's transactions run meanwhile, instead of before.
	rival          // Another session refreshes the same views.
	splits         // A source and a view split meanwhile.
	rollback       // A refresh is rolled back first.
	kill           // A process is killed during a refresh.
)

func (e event) String() string {
	return [...]string{"calm", "writers", "rival", "splits", "rollback", "kill"}[e]
}

type round struct {
	alterations  []write
	transactions [][]write
	event        event
	skipped      string // a view that is not refreshed, so that its next period spans rounds
	seed         uint64 // for the event's choices
}

// table has ids in c0, by which writes choose rows, and the column spare, which no view reads.
type table struct {
	relation
	keyed bool
}

func generate(seed uint64, views, rounds int, kills bool) scenario {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	s := scenario{numericRules: pick(g, "skein", "skein", "postgresql"), viewTablets: pick(g, 1, 1, 2)}
	for i, rows := range []int{40, 30, 16} {
		t := &table{relation{storage: baseTable, name: fmt.Sprint("t", i), rows: rows, kinds: []*kind{integers, integers, integers}}, (seed+uint64(i))%2 == 0}
		t.kinds = append(t.kinds, pick(g, texts, decimals), pick(g, kinds...), pick(g, kinds...), pick(g, kinds...))
		g.tables = append(g.tables, t)
		s.setup = append(s.setup, g.create(t), g.fill(t))
	}
	for i := range views {
		v := g.query(pick(g, 1, 2, 2, 3, 3))
		v.storage, v.name = materializedView, fmt.Sprint("v", i)
		g.views = append(g.views, v)
	}
	s.views = g.views
	events := []event{calm, writers, splits, calm, rival, rollback}
	if kills {
		events = append(events, kill)
	}
	for i := range rounds {
		s.rounds = append(s.rounds, g.round(events[i%len(events)]))
	}
	return s
}

func (g *generator) round(e event) round {
	r := round{event: e, skipped: pick(g, g.views...).name, seed: g.Uint64()}
	if g.oneIn(3) {
		r.alterations = []write{g.alter(pick(g, g.tables...))}
	}
	for range 2 + g.IntN(3) {
		var writes []write
		for range 1 + g.IntN(3) {
			writes = append(writes, g.change(pick(g, g.tables...)))
		}
		r.transactions = append(r.transactions, writes)
	}
	return r
}

// write formats a statement, in which $t stands for the table and $c for its columns.
func (t *table) write(format string, args ...any) write {
	columns := strings.ReplaceAll(list(t.columns("")), ".", "")
	return write{table: &t.relation, sql: strings.NewReplacer("$t", t.name, "$c", columns).Replace(fmt.Sprintf(format, args...))}
}

func (g *generator) create(t *table) write {
	columns := "spare int, c0 bigint, c1 smallint"
	for i, k := range t.kinds[2:] {
		columns += fmt.Sprintf(", c%d %s", i+2, k.name)
	}
	if t.keyed {
		return t.write("CREATE TABLE $t (%s, PRIMARY KEY (c0)) WITH (tablets = %d)", columns, pick(g, 1, 3))
	}
	return t.write("CREATE TABLE $t (%s)", columns)
}

func (g *generator) row(t *table, id int) string {
	values := []string{fmt.Sprint(id)}
	for _, k := range t.kinds[1:] {
		values = append(values, g.value(k))
	}
	return "(" + strings.Join(values, ", ") + ")"
}

func (g *generator) fill(t *table) write {
	var rows []string
	for id := range t.rows {
		if !t.keyed && id%5 == 4 {
			rows = append(rows, rows[id-1])
		} else {
			rows = append(rows, g.row(t, id))
		}
	}
	return t.write("INSERT INTO $t ($c) VALUES %s", strings.Join(rows, ", "))
}

func (g *generator) change(t *table) write {
	id, column := g.IntN(t.rows), 1+g.IntN(len(t.kinds)-1)
	if g.oneIn(3) {
		id = g.IntN(6) // These ids match the other integer columns.
	}
	switch n := g.IntN(14); {
	case n < 4 && t.keyed:
		return t.write("INSERT INTO $t ($c) VALUES %s, %s ON CONFLICT (c0) DO UPDATE SET c1 = excluded.c1", g.row(t, id), g.row(t, id+9))
	case n < 2:
		return t.write("INSERT INTO $t ($c) VALUES %s", strings.Join(slices.Repeat([]string{g.row(t, id)}, 1+g.IntN(3)), ", "))
	case n < 4:
		return t.write("INSERT INTO $t ($c) SELECT $c FROM $t WHERE c0 = %d", id)
	case n < 6:
		return t.write("DELETE FROM $t WHERE c0 = %d", id)
	case n == 6: // empties a group
		return t.write("DELETE FROM $t WHERE c%d IS NOT DISTINCT FROM %s", pick(g, 1, 2), g.value(integers))
	case n == 7: // moves a group
		return t.write("UPDATE $t SET c1 = %s WHERE c1 = %s", g.value(integers), g.constant(integers))
	case n == 8:
		return t.write("UPDATE $t SET %s WHERE c0 = %d", pick(g, "spare = 1", "c1 = c2, c2 = c1", fmt.Sprint("c0 = ", 100+g.next())), id)
	case n == 9:
		return t.write("SAVEPOINT s; DELETE FROM $t WHERE c0 = %d; ROLLBACK TO s", id)
	}
	return t.write("UPDATE $t SET c%d = %s WHERE c0 IN (%d, %d)", column, g.value(t.kinds[column]), id, g.IntN(t.rows))
}

func (g *generator) alter(t *table) write {
	switch g.IntN(8) {
	case 0:
		return t.write("TRUNCATE $t")
	case 1:
		return t.write("TRUNCATE $t; %s", g.fill(t).sql)
	case 2:
		w := t.write("ALTER TABLE $t ALTER spare TYPE bigint USING spare + 1")
		w.rewrites = true
		return w
	case 3:
		return t.write("ALTER TABLE $t RENAME TO renamed; DELETE FROM renamed WHERE c0 = 1; ALTER TABLE renamed RENAME TO $t")
	case 4:
		return t.write("CREATE INDEX ON $t (c%d)", pick(g, 1, 2))
	case 5:
		return t.write("ANALYZE $t")
	}
	return t.write("ALTER TABLE $t ADD COLUMN added%d int DEFAULT 7", g.next())
}
