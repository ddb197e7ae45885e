package simulation

import (
	"errors"
	"fmt"
	"slices"

	"skein/catalog"
)

func clearScratch(c *session, _ topic) error {
	if c.sim.chance(0.3) {
		return c.exec("TRUNCATE scratch")
	}
	return errors.Join(c.exec("DROP TABLE IF EXISTS scratch"), c.exec(c.sim.createScratch()))
}

func renameConstraint(c *session, _ topic) error {
	name := c.sim.table("children").ForeignKeys[0].Name
	return c.exec(fmt.Sprintf("ALTER TABLE children RENAME CONSTRAINT %s TO parent_%d", name, c.sim.history.nextID()))
}

// migrate adds a column and fills it in one transaction. The topic's last table gets no new rows.
func migrate(c *session, t topic) error {
	s := c.sim
	table, n := t.tables[len(t.tables)-1], s.history.nextID()
	add, fill := fmt.Sprintf("ALTER TABLE %s ADD COLUMN filled_%d BIGINT", table, n), fmt.Sprintf("UPDATE %s SET filled_%d = id", table, n)
	return c.atomically(s.anyLevel(), pick(s.scheduler,
		[]string{add, fill},
		[]string{add, fill, fmt.Sprintf("ALTER TABLE %s ALTER filled_%d SET NOT NULL", table, n)},
		[]string{add, fill, fmt.Sprintf("CREATE UNIQUE INDEX index_%d ON %s (filled_%[1]d)", n, table)},
		[]string{add, fill, "SAVEPOINT s", fmt.Sprintf("UPDATE %s SET filled_%d = NULL", table, n), "ROLLBACK TO s"},
	)...)
}

// migrateKeys does without the foreign key for a part of a transaction.
func migrateKeys(c *session, _ topic) error {
	s := c.sim
	statements := []string{"ALTER TABLE children DROP CONSTRAINT " + s.table("children").ForeignKeys[0].Name}
	if s.chance(0.5) { // The new constraint must then find the orphan, if it is one.
		statements = append(statements, fmt.Sprintf("INSERT INTO children (id, parent) VALUES (%d, %d)", 100+s.history.nextID(), s.IntN(keyCount)))
	}
	return c.atomically(s.anyLevel(), append(statements,
		fmt.Sprintf("ALTER TABLE children ADD CONSTRAINT parent_%d FOREIGN KEY (parent) REFERENCES parents", s.history.nextID()))...)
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

func hasReplica(tablet catalog.Tablet, node catalog.NodeID) bool {
	return slices.ContainsFunc(tablet.Replicas, func(r catalog.Replica) bool { return r.Node == node })
}

// move takes a replica to a worker that has none of its tablet.
func move(c *session, t topic) error {
	s := c.sim
	tablet := pick(s.scheduler, s.table(pick(s.scheduler, t.tables...)).Tablets...)
	free := slices.DeleteFunc(slices.Clone(s.workers), func(w *workerNode) bool { return hasReplica(tablet, w.identity.Node) })
	if len(free) == 0 {
		return errNotApplicable
	}
	return c.exec(fmt.Sprintf("CALL skein.move_replica(%d, %d, %d)", tablet.ID, pick(s.scheduler, tablet.Replicas...).Node, pick(s.scheduler, free...).identity.Node))
}

// merge joins the first two neighbours that are on the same workers.
func merge(c *session, t topic) error {
	for _, name := range t.tables {
		tablets := c.sim.table(name).Tablets
		for i := 1; i < len(tablets); i++ {
			a, b := tablets[i-1], tablets[i]
			if !slices.ContainsFunc(a.Replicas, func(r catalog.Replica) bool { return !hasReplica(b, r.Node) }) {
				return c.exec(fmt.Sprintf("CALL skein.merge_tablets(%d, %d)", a.ID, b.ID))
			}
		}
	}
	return errNotApplicable
}
