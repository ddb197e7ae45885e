package simulation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"skein/catalog"
)

// snapshot is what a client has read of some tables, supposedly at one timestamp.
type snapshot struct {
	reader       string
	began, ended time.Duration
	tables       map[string][]row // by family; a row begins with the columns that the checks read
	whole        bool             // it has all tables that its catalog lists
}

func (c *session) newSnapshot(kind string) *snapshot {
	began := c.sim.now()
	return &snapshot{reader: fmt.Sprintf("the %s of %s at %.6f", kind, c.name, began.Seconds()), began: began, tables: map[string][]row{}}
}

// readStatement reads the tables of a topic with one SELECT.
func readStatement(c *session, t topic) error { return c.readTables(c.newSnapshot("SELECT"), t, "") }

// readHistorical records the time, lets others change a topic's tables, and then reads them as of that time.
func readHistorical(c *session, t topic) error {
	// The checks expect the rows of the set-up, whose timestamps may still be ahead of now().
	if early := c.sim.history.setUp + c.sim.clockError() - c.sim.now(); early > 0 {
		time.Sleep(early)
	}
	seen := c.newSnapshot("read of the past")
	seen.began -= c.sim.clockError() // now() may lag behind the clocks that date commits.
	now, err := c.query("SELECT (extract(epoch FROM now()) * 1000000)::BIGINT")
	if err != nil {
		return err
	}
	time.Sleep(pick(c.sim.scheduler, 20*c.sim.knobs.Latency, 300*time.Millisecond, 1200*time.Millisecond))
	if c.sim.history.timeMoved { // All gateways of the simulation take now() from the true time.
		return readStatement(c, t)
	}
	return c.readTables(seen, t, asOf(time.UnixMicro(now[0][0])))
}

// clockError bounds how far the cluster's time is from the true time. Workers cannot tell offsets below a round trip.
func (s *simulation) clockError() time.Duration {
	return 2*s.knobs.Skew + 4*s.knobs.Latency + 2*time.Millisecond
}

func (c *session) readTables(seen *snapshot, t topic, when string) error {
	const width = 4 // of the widest table
	parts := make([]string, len(t.tables))
	for i, table := range t.tables {
		padded := append(slices.Clone(columns[table]), slices.Repeat([]string{"0::BIGINT"}, width-len(columns[table]))...)
		parts[i] = fmt.Sprintf("SELECT %d::BIGINT, %s FROM %s", i, strings.Join(padded, ", "), table+when)
		seen.tables[table] = nil
	}
	rows, err := c.query(strings.Join(parts, " UNION ALL "))
	if err != nil {
		return err
	}
	for _, r := range rows {
		table := t.tables[r[0]]
		seen.tables[table] = append(seen.tables[table], r[1:1+len(columns[table])])
	}
	c.checkSnapshot(seen)
	return nil
}

// readAllColumns reads one table with whatever columns it has.
func readAllColumns(c *session, t topic) error {
	seen := c.newSnapshot("SELECT *")
	if err := c.readTable(seen, "any", "*", t.tables[len(t.tables)-1]); err != nil {
		return err
	}
	c.checkSnapshot(seen)
	return nil
}

// readTransaction reads the tables of a topic with one statement each, and pauses in between.
func readTransaction(c *session, t topic) error {
	seen := c.newSnapshot("transaction")
	return c.transaction("BEGIN", func() error {
		for _, table := range t.tables {
			if err := c.readTable(seen, table, strings.Join(columns[table], ", ")+", *", table); err != nil {
				return err
			}
			time.Sleep(c.sim.stall())
		}
		c.checkSnapshot(seen)
		return nil
	})
}

// backUp reads as skein backup does: the catalog and then each table by its id, in one transaction.
func backUp(c *session, _ topic) error {
	seen := c.newSnapshot("backup")
	seen.whole = true
	return c.transaction("BEGIN READ ONLY", func() error {
		dump, err := c.dumpCatalog()
		if err != nil {
			return err
		}
		for _, table := range slices.Backward(dump.Tables) {
			var byID []string
			for _, name := range columns[family(table.Name)] {
				at := slices.IndexFunc(table.Columns, func(c catalog.Column) bool { return c.Name == name })
				byID = append(byID, fmt.Sprint("c", table.ColumnID(at)))
			}
			for at := range table.Columns {
				byID = append(byID, fmt.Sprint("c", table.ColumnID(at)))
			}
			if err := c.readTable(seen, family(table.Name), strings.Join(byID, ", "), fmt.Sprintf("skein.stored_rows(%d)", table.ID)); err != nil {
				return err
			}
		}
		c.checkSnapshot(seen)
		return nil
	})
}

func (c *session) readTable(into *snapshot, table, list, source string) error {
	rows, err := c.query(fmt.Sprintf("SELECT %s FROM %s", list, source))
	into.tables[table] = append(into.tables[table], rows...)
	return err
}
