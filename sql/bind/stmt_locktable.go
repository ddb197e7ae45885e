package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
)

func init() {
	register((*binder).lockTables)
}

// LockTables is LOCK TABLE.
type LockTables struct {
	// Tables are the tables whose write locks the statement acquires. It is empty for ACCESS SHARE, because a query
	// either sees the definitions of its snapshot or fails.
	Tables []*catalog.Table
	NoWait bool
	// Keys says that the statement also blocks new rows that would reference the locked rows, as FOR UPDATE does.
	Keys bool
}

func (l *LockTables) substitute(*substitution) (Statement, error) { return l, nil }

// PostgreSQL's numbers for lock modes. Modes from shareMode on block writers. Modes from exclusiveMode on also block
// new referencing rows.
const (
	accessShareMode = 1
	shareMode       = 5
	exclusiveMode   = 7
)

func (b *binder) lockTables(stmt *pgquery.LockStmt) (*LockTables, error) {
	if stmt.Mode != accessShareMode && stmt.Mode < shareMode {
		return nil, b.Unsupported(-1, "LOCK TABLE in this mode").
			WithHint("The modes are ACCESS SHARE, SHARE, SHARE ROW EXCLUSIVE, EXCLUSIVE and ACCESS EXCLUSIVE. SELECT ... FOR UPDATE locks rows.")
	}
	out := &LockTables{NoWait: stmt.Nowait, Keys: stmt.Mode >= exclusiveMode}
	for _, n := range stmt.Relations {
		r := n.GetRangeVar()
		if err := b.OnlyFields(r, "schemaname", "relname", "inh", "relpersistence"); err != nil { // ONLY changes nothing without inheritance.
			return nil, err
		}
		find := b.Resolver.TargetTable
		if stmt.Mode == accessShareMode {
			find = b.Resolver.Table
		}
		t, err := find(r)
		if err == nil && stmt.Mode == accessShareMode {
			err = b.Resolver.Require(t, privilege.Select, r.Location)
		} else if err == nil {
			out.Tables = append(out.Tables, t)
		}
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}
