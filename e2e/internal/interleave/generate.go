package interleave

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Generate returns the schedule of a seed. It has few keys, and only a few kinds of statements, so that these meet often.
func Generate(seed uint64) Schedule {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0x5ce1))}
	s := Schedule{Name: fmt.Sprint("seed ", seed), Setup: g.chooseTheme(seed)}
	scripts := make([][]string, 2+g.IntN(MaxSessions-1))
	for i := range scripts {
		for len(scripts[i]) < 24/len(scripts) {
			scripts[i] = append(scripts[i], g.transaction()...)
		}
	}
	for slices.ContainsFunc(scripts, func(script []string) bool { return len(script) > 0 }) {
		i := g.IntN(len(scripts))
		if len(scripts[i]) > 0 && endsBlock.MatchString(scripts[i][0]) && g.IntN(3) > 0 {
			continue // Others can meet a transaction's locks only while it is open.
		}
		for more := true; more && len(scripts[i]) > 0; scripts[i] = scripts[i][1:] {
			s.Steps = append(s.Steps, Step{i + 1, scripts[i][0]})
			more = affectsNoOther.MatchString(scripts[i][0])
		}
	}
	return s
}

type generator struct {
	*rand.Rand
	columns        string   // of the table t
	statements     []string // the templates of this schedule
	migrations     []string // likewise, or none
	repeatableRead bool     // Some transactions may have that level.
	hotKey         int
	serial         int // makes values and names distinct
}

// chooseTheme chooses the tables and the templates, and returns the setup.
func (g *generator) chooseTheme(seed uint64) []string {
	g.hotKey = pick(g, []int{1, 1, 2, 2, 3, 3, 4})
	g.columns = "k int PRIMARY KEY, u int, v int"
	families := [][]string{inserts, updates, deletes, upserts, upserts, merges, lockingQueries, lockedWrites, plainQueries, keylessWrites}
	foreignKey, migrates := seed%3 == 1 || seed%12 == 2, seed%3 == 2
	chosen := [][]string{pick(g, [][]string{updates, deletes}), pick(g, [][]string{inserts, upserts, upserts})}
	if g.IntN(3) == 0 {
		g.columns = "k int PRIMARY KEY, u int UNIQUE, v int"
		chosen[1], families = uniqueKeyWrites, append(families, uniqueKeyWrites, uniqueKeyWrites)
	}
	tables := []string{"CREATE TABLE t (" + g.columns + ")", "CREATE TABLE log (k int, v int)"}
	rows := []string{"INSERT INTO t VALUES (1, 1, 10), (2, 2, 21), (3, 3, 30)"}
	if g.IntN(2) == 0 {
		rows = append(rows, "INSERT INTO log VALUES (1, 1), (2, 2)")
	}
	if foreignKey {
		action := pick(g, []string{"CASCADE", "CASCADE", "RESTRICT", "SET NULL", "NO ACTION"})
		tables = append(tables, "CREATE TABLE c (id int PRIMARY KEY, k int REFERENCES t ON DELETE "+action+" ON UPDATE "+action+", v int)")
		rows = append(rows, "INSERT INTO c VALUES (1, 1, 1), (2, 2, 2)")
		chosen = [][]string{childWrites, childWrites, pick(g, [][]string{deletes, updates, lockedWrites}), pick(g, [][]string{lockingQueries, lockedWrites})}
	}
	if !migrates {
		families = append(families, crossTableWrites)
		if foreignKey {
			chosen = append(chosen, childrenFromParents)
		}
	} else {
		g.migrations = pick(g, [][]string{rebuilds, rebuilds, reloads, alterations, tableLocks})
		if foreignKey {
			g.migrations = pick(g, [][]string{childMigrations, alterations, tableLocks})
		} else if g.IntN(3) == 0 {
			g.migrations = slices.Concat(rebuilds, reloads, alterations, tableLocks)
		}
	}
	for range 2 {
		chosen = append(chosen, pick(g, families))
	}
	for _, family := range chosen {
		g.statements = append(g.statements, pick(g, family), pick(g, family))
	}
	// Under REPEATABLE READ, only PostgreSQL fails a DO NOTHING whose row is newer than the snapshot.
	g.repeatableRead = !migrates && !strings.Contains(strings.Join(g.statements, "\n"), "DO NOTHING")
	if foreignKey {
		g.avoidDifferencesOfForeignKeys()
	}
	return append(tables, rows...)
}

// avoidDifferencesOfForeignKeys leaves out the cases in which only PostgreSQL waits or fails, by design.
func (g *generator) avoidDifferencesOfForeignKeys() {
	// A change of a unique key that nothing references does not exclude new children.
	g.statements = slices.DeleteFunc(g.statements, func(template string) bool { return strings.Contains(template, "SET u =") })
	// A child may reference a parent that was deleted and inserted again after its snapshot.
	g.repeatableRead = false
	// The check of a foreign key reads the other table like a query, so it does not wait for a migration of that table.
	g.migrations = slices.Clone(g.migrations)
	for i, template := range g.migrations {
		if !strings.HasPrefix(template, "LOCK") {
			g.migrations[i] = "LOCK TABLE t; " + template
		}
	}
}

func pick[T any](g *generator, from []T) T { return from[g.IntN(len(from))] }

// transaction returns the steps of a transaction block, or those of one template outside a block.
func (g *generator) transaction() []string {
	steps := []string{"BEGIN"}
	switch n := g.IntN(12); {
	case n < 4 && g.migrations != nil:
		migration := g.choose(g.migrations)
		if len(migration) == 1 && !strings.HasPrefix(migration[0], "LOCK") && g.IntN(2) == 0 {
			return migration
		}
		if g.IntN(4) == 0 {
			steps = append(steps, g.choose(g.statements)...)
		}
		if g.IntN(8) == 0 {
			migration = slices.Concat([]string{"SAVEPOINT s"}, migration, []string{"ROLLBACK TO s"})
		}
		steps = append(steps, migration...)
		if g.IntN(2) == 0 {
			steps = append(steps, g.choose(g.statements)...)
		}
	case n >= 7:
		return g.choose(g.statements)
	default:
		if n == 0 && g.IntN(2) == 0 && g.repeatableRead { // Skein may renew the snapshot until the first read.
			steps[0] = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT k, u, v FROM t"
		}
		for range 1 + g.IntN(3) {
			if g.IntN(6) == 0 {
				steps = slices.Concat(steps, []string{"SAVEPOINT s"}, g.choose(g.statements), []string{g.expand("{ROLLBACK TO|ROLLBACK TO|RELEASE} s")})
			} else {
				steps = append(steps, g.choose(g.statements)...)
			}
		}
	}
	if g.IntN(6) == 0 {
		return append(steps, "ROLLBACK")
	}
	return append(steps, "COMMIT")
}

// choose returns the steps of one of some templates.
func (g *generator) choose(templates []string) []string {
	return strings.Split(g.expand(pick(g, templates)), "; ")
}

var placeholder = regexp.MustCompile(`\$[a-z]+|\{[^}]*\}`)

// expand fills in a template. {a|b} is one of its alternatives, and the other placeholders are:
//
//	$k        a key, of which 1 to 3 exist at first
//	$other    another key, which is more often free
//	$n        a number that no other template gets
//	$columns  the definition of t
func (g *generator) expand(template string) string {
	g.serial++
	key := g.hotKey
	if g.IntN(3) == 0 {
		key = 1 + g.IntN(4)
	}
	other := pick(g, slices.DeleteFunc([]int{1, 2, 3, 4, 4, 5, 5, 6}, func(k int) bool { return k == key }))
	values := map[string]string{"$k": strconv.Itoa(key), "$other": strconv.Itoa(other), "$n": strconv.Itoa(100 + g.serial), "$columns": g.columns}
	var fill func(string) string
	fill = func(name string) string {
		if name[0] == '{' {
			return placeholder.ReplaceAllStringFunc(pick(g, strings.Split(name[1:len(name)-1], "|")), fill)
		}
		return values[name]
	}
	return placeholder.ReplaceAllStringFunc(template, fill)
}
