package bind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/semantics"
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
func (b *binder) truncate(stmt *pgquery.TruncateStmt) (Statement, error) {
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
			if truncatesAsDelete(b, stmt, out.Tables[i]) {
				return b.deleteRows(&pgquery.DeleteStmt{Relation: stmt.Relations[0].GetRangeVar()})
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

// truncatesAsDelete reports whether a TRUNCATE of a referenced table means DELETE, as it does in DuckDB. It then fails
// only if a row is referenced. The DELETE must remove all rows of the table, and change no other.
func truncatesAsDelete(b *binder, stmt *pgquery.TruncateStmt, t *catalog.Table) bool {
	isPlain := len(stmt.Relations) == 1 && !stmt.RestartSeqs && stmt.Behavior != pgquery.DropBehavior_DROP_CASCADE
	changesChild := func(r catalog.Reference) bool {
		return r.Key.OnDelete != catalog.NoAction && r.Key.OnDelete != catalog.Restrict
	}
	return isPlain && b.Semantics.Has(semantics.DuckDBListings) && t.RowSecurity == nil && !slices.ContainsFunc(b.Env.Relations.ReferencesTo(t), changesChild)
}
