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
	// Tables are those whose write locks it takes. There are none for ACCESS SHARE: a query sees the
	// definitions of its snapshot, or fails.
	Tables []*catalog.Table
	NoWait bool
	// Keys says that it also keeps new children from the rows, as FOR UPDATE does.
	Keys bool
}

func (l *LockTables) substitute(*substitution) (Statement, error) { return l, nil }

// PostgreSQL's numbers of lock modes. Those from shareMode on keep writers out, and those from exclusiveMode on new children too.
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
