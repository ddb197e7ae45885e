package bind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/sqlstate"
)

func init() {
	register((*binder).truncate)
}

// Truncate empties tables.
type Truncate struct {
	Tables []*catalog.Table
	// RestartIdentity restarts the sequences that the tables own.
	RestartIdentity bool
}

func (t *Truncate) substitute(*substitution) (Statement, error) { return t, nil }

// truncate binds TRUNCATE. With CASCADE it adds the tables that reference the named ones.
func (b *binder) truncate(stmt *pgquery.TruncateStmt) (*Truncate, error) {
	if err := b.OnlyFields(stmt, "relations", "behavior", "restart_seqs"); err != nil {
		return nil, err
	}
	out := &Truncate{RestartIdentity: stmt.RestartSeqs}
	for _, n := range stmt.Relations {
		r := n.GetRangeVar()
		if err := b.CheckTableRef(r); err != nil {
			return nil, err
		}
		t, err := b.Resolver.TargetTable(r)
		if err != nil {
			return nil, err
		}
		out.Tables = append(out.Tables, t)
	}
	for i := 0; i < len(out.Tables); i++ {
		if err := b.Resolver.Require(out.Tables[i], privilege.Truncate, -1); err != nil {
			return nil, err
		}
		for _, r := range b.Env.Relations.ReferencesTo(out.Tables[i]) {
			if r.Hidden || slices.ContainsFunc(out.Tables, func(t *catalog.Table) bool { return t.ID == r.Child.ID }) {
				continue
			}
			if stmt.Behavior != pgquery.DropBehavior_DROP_CASCADE {
				return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot truncate table %s because foreign key %q of table %s references it",
					r.Parent.QualifiedName(), r.Key.Name, r.Child.QualifiedName()).WithHint("Name both tables, or use TRUNCATE ... CASCADE.")
			}
			out.Tables = append(out.Tables, r.Child)
		}
	}
	return out, nil
}
