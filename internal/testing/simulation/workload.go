package simulation

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"skein/catalog"
)

const clientCount = 4

// operation is something that a client does. Its weight is its share among the operations of a topic.
type operation struct {
	name   string
	weight int
	run    func(*session, topic) error
}

var (
	selectAll = operation{"select", 2, readStatement}
	backup    = operation{"backup", 1, backUp}
	// common are the operations of every topic.
	common = []operation{selectAll, backup, {"read transaction", 1, readTransaction}, {"alter", 1, alter}, {"split", 1, split}, {"merge", 1, merge}}

	bank = topic{
		tables: []string{"ledger", "accounts"}, create: createBank, filler: operation{"note", 0, note},
		operations: []operation{{"transfer", 12, transfer}, {"note", 4, note}, {"clear scratch", 2, clearScratch}},
	}
	shop = topic{
		tables: []string{"edition", "prices", "stock"}, create: createShop, filler: operation{"move stock", 0, moveStock},
		operations: []operation{{"new edition", 5, newEdition}, {"move stock", 4, moveStock}},
	}
	keys = topic{
		tables: []string{"parents", "children"}, create: createKeys, filler: operation{"change keys", 0, changeKeys},
		operations: []operation{{"change keys", 16, changeKeys}, {"rename constraint", 1, renameConstraint}},
	}
	topics = []topic{bank, keys}
)

// runClients returns when all clients have ended, including those that faults have started.
func (s *simulation) runClients() {
	for range clientCount {
		// An impatient client cancels statements, and goes on while a worker is away.
		patience := pick(s.scheduler, 300*time.Millisecond, 300*time.Millisecond, time.Second, 40*time.Second)
		s.startClient(0, patience, s.knobs.Operations, s.chooseOperation)
	}
	s.clients.Wait()
}

// startClient starts a client that waits, and then does some operations.
func (s *simulation) startClient(wait, patience time.Duration, operations int, choose func(topic) operation) {
	s.started++
	c := &session{sim: s, name: fmt.Sprint("c", s.started), patience: patience}
	s.clients.Go(func() {
		defer c.close()
		for range operations {
			time.Sleep(wait)
			wait = s.between(0, 20*s.knobs.Latency)
			t := pick(s.scheduler, s.topics...)
			op := choose(t)
			c.connect()
			if err := op.run(c, t); !errors.Is(err, errNotApplicable) {
				s.result.Counts[op.name+": "+string(outcomeOf(err))]++
			}
		}
	})
}

// errNotApplicable is returned by an operation that has found nothing to work on.
var errNotApplicable = errors.New("not applicable")

func (s *simulation) chooseOperation(t topic) operation {
	var weighted []operation
	for _, op := range slices.Concat(t.operations, common) {
		for range op.weight {
			weighted = append(weighted, op)
		}
	}
	return pick(s.scheduler, weighted...)
}

// transfer moves an amount between two accounts, and records it in the ledger.
func transfer(c *session, _ topic) error {
	s := c.sim
	w := s.begin("ledger")
	source := s.IntN(accountCount)
	target, amount := (source+1+s.IntN(accountCount-1))%accountCount, 1+s.IntN(9)
	record := fmt.Sprintf("INSERT INTO ledger (id, source, target, amount) SELECT %d, %d, %d, %d", w.id, source, target, amount)
	if s.chance(0.7) {
		record = fmt.Sprintf("INSERT INTO ledger (id, source, target, amount) VALUES (%d, %d, %d, %d)", w.id, source, target, amount)
	}
	move := fmt.Sprintf("UPDATE accounts SET balance = balance + CASE id WHEN %d THEN -%d ELSE %[2]d END WHERE id IN (%[1]d, %[3]d)", source, amount, target)
	statements := pick(s.scheduler,
		[]string{fmt.Sprintf("WITH moved AS (%s) %s", move, record)},
		[]string{move, record},
		[]string{record, move},
		[]string{fmt.Sprintf("INSERT INTO scratch VALUES (%d)", w.id), move, record},
		[]string{record, "SAVEPOINT s", move, "ROLLBACK TO s", move},
	)
	return s.finish(w, c.atomically(statements...))
}

// note adds a row without an amount to the ledger. It commits with one log entry.
func note(c *session, _ topic) error {
	w := c.sim.begin("ledger")
	return c.sim.finish(w, c.exec(fmt.Sprintf("INSERT INTO ledger (id, source, target, amount) VALUES (%d, 0, 0, 0)", w.id)))
}

func clearScratch(c *session, _ topic) error {
	if c.sim.chance(0.3) {
		return c.exec("TRUNCATE scratch")
	}
	return errors.Join(c.exec("DROP TABLE IF EXISTS scratch"), c.exec(c.sim.createScratch()))
}

// newEdition replaces a table and changes a row in one transaction.
func newEdition(c *session, _ topic) error {
	w := c.sim.begin("edition")
	return c.sim.finish(w, c.atomically(
		fmt.Sprintf("CREATE OR REPLACE TABLE prices AS SELECT %d::BIGINT AS n", w.id),
		fmt.Sprintf("UPDATE edition SET n = %d", w.id)))
}

// moveStock moves a row into a new table.
func moveStock(c *session, _ topic) error {
	id := c.sim.IntN(stockCount)
	return c.atomically(
		fmt.Sprintf("CREATE TABLE stock_%d AS SELECT id FROM stock WHERE id = %d", c.sim.history.nextID(), id),
		fmt.Sprintf("DELETE FROM stock WHERE id = %d", id))
}

// changeKeys runs statements that compete for a few unique values and parents.
func changeKeys(c *session, _ topic) error {
	s := c.sim
	statements := make([]string, pick(s.scheduler, 1, 1, 2))
	for i := range statements {
		statements[i] = fmt.Sprintf(pick(s.scheduler,
			"INSERT INTO parents (id, code) VALUES (%d, %d)",
			"INSERT INTO parents (id, code) SELECT %d, %d",
			"INSERT INTO parents (id, code) VALUES (%d, %d) ON CONFLICT (id) DO UPDATE SET code = excluded.code",
			"UPDATE parents SET code = %d WHERE id = %d",
			"DELETE FROM parents WHERE id = %d OR code = %d",
			"DELETE FROM parents WHERE id = %d AND code <> %d",
			"INSERT INTO children (id, parent) VALUES (%d, %d)",
			"INSERT INTO children (id, parent) SELECT %d + 10 * id, id FROM parents WHERE id <> %d",
			"UPDATE children SET parent = %d WHERE id %% 10 = %d",
			"DELETE FROM children WHERE id = %d OR parent = %d",
		), s.IntN(keyCount), s.IntN(keyCount))
	}
	return c.atomically(statements...)
}

func renameConstraint(c *session, _ topic) error {
	name := c.sim.table("children").ForeignKeys[0].Name
	return c.exec(fmt.Sprintf("ALTER TABLE children RENAME CONSTRAINT %s TO parent_%d", name, c.sim.history.nextID()))
}

// alter changes a table's metadata, scans it under a write lock, or rewrites it.
func alter(c *session, t topic) error {
	s := c.sim
	table := pick(s.scheduler, t.tables...)
	return c.exec(fmt.Sprintf(pick(s.scheduler,
		"ALTER TABLE %[1]s ADD COLUMN extra_%[3]d BIGINT DEFAULT 1",
		"ALTER TABLE %[1]s ADD COLUMN extra_%[3]d BIGINT DEFAULT (random() * 9)::BIGINT",
		"ALTER TABLE %[1]s ADD CONSTRAINT check_%[3]d CHECK (%[2]s >= 0)",
		"CREATE INDEX index_%[3]d ON %[1]s (%[2]s)",
	), table, columns[table][0], s.history.nextID()))
}

func (s *simulation) table(name string) *catalog.Table {
	for _, t := range s.metadata().Tables {
		if t.Name == name {
			return t
		}
	}
	panic("the metadata has no table " + name)
}

// split halves the buckets of a tablet.
func split(c *session, t topic) error {
	table := c.sim.table(pick(c.sim.scheduler, t.tables...))
	tablet := pick(c.sim.scheduler, table.Tablets...)
	if table.Partitioning.Kind != catalog.Hash {
		return errNotApplicable
	}
	return c.exec(fmt.Sprintf("CALL skein.split_tablet(%d, '%d')", tablet.ID, (tablet.BucketLow+tablet.BucketHigh)/2))
}

// merge joins the first two neighbours that are on the same workers.
func merge(c *session, t topic) error {
	for _, name := range t.tables {
		tablets := c.sim.table(name).Tablets
		for i := 1; i < len(tablets); i++ {
			a, b := tablets[i-1], tablets[i]
			if len(a.Replicas) == workerCount || a.Replicas[0].Node == b.Replicas[0].Node {
				return c.exec(fmt.Sprintf("CALL skein.merge_tablets(%d, %d)", a.ID, b.ID))
			}
		}
	}
	return errNotApplicable
}
