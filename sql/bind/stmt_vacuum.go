package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

func init() {
	register((*binder).vacuum)
}

// Vacuum is VACUUM, ANALYZE or both.
type Vacuum struct {
	// Tables and Missing are empty for all tables.
	Tables []*catalog.Table
	// Missing has the names that belong to no current table. VACUUM frees the dropped tables that had them.
	Missing []MissingTable
	Compact bool
	Analyze bool
}

// MissingTable is a name that no table has, with the error that says so.
type MissingTable struct {
	Name TableName
	Err  error
}

func (v *Vacuum) substitute(*substitution) (Statement, error) { return v, nil }

func (b *binder) vacuum(stmt *pgquery.VacuumStmt) (Statement, error) {
	options, err := b.ddl().vacuumOptions(stmt)
	if err != nil {
		return nil, err
	}
	v := &Vacuum{Compact: stmt.IsVacuumcmd && options.rewritesTables(), Analyze: !stmt.IsVacuumcmd || options["analyze"]}
	for _, n := range stmt.Rels {
		r := n.GetVacuumRelation()
		if err := b.CheckTableRef(r.Relation); err != nil {
			return nil, err
		}
		t, err := b.Resolver.Table(r.Relation)
		if sqlstate.CodeOf(err) == sqlstate.UndefinedTable && v.Compact && len(r.VaCols) == 0 {
			v.Missing = append(v.Missing, MissingTable{TableName{Schema: r.Relation.Schemaname, Name: r.Relation.Relname}, err})
			continue
		}
		if err != nil {
			return nil, err
		}
		if len(r.VaCols) > 0 && !v.Analyze {
			return nil, b.ErrorAt(sqlstate.FeatureNotSupported, r.Relation.Location, "a column list needs the option ANALYZE")
		}
		for _, name := range syntax.Strings(r.VaCols) {
			if _, err := b.storedColumn(t, name); err != nil {
				return nil, err
			}
		}
		v.Tables = append(v.Tables, t)
	}
	if !v.Compact && !v.Analyze {
		b.ddl().notice("this VACUUM has no effect: its options leave out the rows of the tables")
		return &Ignored{Tables: v.Tables, OutsideTransaction: true}, nil
	}
	return v, nil
}
