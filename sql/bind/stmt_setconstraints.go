package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"
)

func init() {
	registerOn((*binder).session, (*sessionBinder).setConstraints)
}

// SetConstraints is SET CONSTRAINTS.
type SetConstraints struct {
	// Names are those of constraints, with the schemas of their tables. The list is nil for ALL.
	Names    []TableName
	Deferred bool
}

func (s *SetConstraints) substitute(*substitution) (Statement, error) { return s, nil }

func (b *sessionBinder) setConstraints(stmt *pgquery.ConstraintsSetStmt) (*SetConstraints, error) {
	out := &SetConstraints{Deferred: stmt.Deferred}
	for _, n := range stmt.Constraints {
		name := n.GetRangeVar()
		if err := b.CheckTableRef(name); err != nil {
			return nil, err
		}
		out.Names = append(out.Names, TableName{name.Schemaname, name.Relname})
	}
	return out, nil
}
