package flightproto

import (
	"slices"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/planner"
	"skein/sqlstate"
)

// Coverage is the data that an envelope lets fragments and writes touch.
type Coverage struct {
	Tables []catalog.TableID
	Files  bool
}

// Add adds what a fragment reads and the files that it writes.
func (c *Coverage) Add(f *planner.Fragment) {
	for _, op := range f.Operators {
		switch op := op.(type) {
		case *planner.TabletScan:
			if !slices.Contains(c.Tables, op.Table.ID) {
				c.Tables = append(c.Tables, op.Table.ID)
			}
		case *planner.FileScan, *planner.FileWrite:
			c.Files = true
		}
	}
}

// Covers fails with SQLSTATE 42501 unless the claims allow all that is used. Nil claims, and
// claims without a Coverage, allow everything.
func (c *Claims) Covers(used Coverage) error {
	if c == nil || c.Coverage == nil {
		return nil
	}
	for _, id := range used.Tables {
		if !slices.Contains(c.Coverage.Tables, id) {
			return sqlstate.New(sqlstate.InsufficientPrivilege, "the authorization of user %q for %s does not cover the table with id %d", c.User, c.Subject, id)
		}
	}
	if used.Files && !c.Coverage.Files {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "the authorization of user %q for %s does not cover files", c.User, c.Subject)
	}
	return nil
}

func encodeCoverage(c *Coverage) *pb.Coverage {
	if c == nil {
		return nil
	}
	m := &pb.Coverage{Files: c.Files}
	for _, id := range c.Tables {
		m.Tables = append(m.Tables, uint64(id))
	}
	return m
}

func decodeCoverage(m *pb.Coverage) *Coverage {
	if m == nil {
		return nil
	}
	c := &Coverage{Files: m.GetFiles()}
	for _, id := range m.GetTables() {
		c.Tables = append(c.Tables, catalog.TableID(id))
	}
	return c
}
