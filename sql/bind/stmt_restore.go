package bind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/sql/internal/tabledef"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	registerVerb(parse.Restore, (*binder).restore)
}

// Restoration plans the restore of one table.
type Restoration = tabledef.Restoration

// RestoreTables is RESTORE TABLE. It atomically gives all its tables the rows and columns that they had at one time.
type RestoreTables struct {
	Tables []RestoredTable
}

// RestoredTable pairs a current table with the table that had its name at the time to restore.
type RestoredTable struct {
	Name TableName
	Past *catalog.Table
}

func (r *RestoreTables) substitute(*substitution) (Statement, error) { return r, nil }

// restore binds RESTORE TABLE. Its tree is a SELECT from the tables, the last of which has the time.
func (b *binder) restore() (*RestoreTables, error) {
	malformed := b.ErrorAt(sqlstate.SyntaxError, -1, "RESTORE TABLE takes the names of tables and one time").
		WithHint("Write RESTORE TABLE t [, ...] AS OF SYSTEM TIME '-10m'. To bring back some rows, use INSERT ... SELECT ... AS OF SYSTEM TIME.")
	stmt := b.Statement().Tree.GetSelectStmt()
	if len(stmt.GetFromClause()) == 0 || b.OnlyFields(stmt, "from_clause", "limit_option", "op") != nil {
		return nil, malformed
	}
	names := slices.Clone(stmt.FromClause)
	last := names[len(names)-1].GetRangeTableSample()
	at, sample := b.Statement().AsOf(last)
	if at == nil || sample != nil {
		return nil, malformed
	}
	names[len(names)-1] = last.Relation
	out := &RestoreTables{}
	for _, n := range names {
		r := n.GetRangeVar()
		if r == nil || r.Alias != nil {
			return nil, malformed
		}
		t, err := b.restoredTable(r, at)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(out.Tables, func(other RestoredTable) bool { return other.Name == t.Name }) {
			return nil, b.ErrorAt(sqlstate.DuplicateTable, r.Location, "table %q is named twice", r.Relname)
		}
		out.Tables = append(out.Tables, t)
	}
	return out, nil
}

func (b *binder) restoredTable(r *pgquery.RangeVar, at *pgquery.Node) (RestoredTable, error) {
	if err := b.CheckTableRef(r); err != nil {
		return RestoredTable{}, err
	}
	t, err := b.Resolver.TargetTable(r)
	if missing, ok := err.(*sqlstate.Error); ok && missing.Code == sqlstate.UndefinedTable && missing.Hint == "" {
		err = missing.WithHint("If it was dropped, run UNDROP TABLE first.")
	}
	if err != nil {
		return RestoredTable{}, err
	}
	r = proto.CloneOf(r)
	r.Schemaname = t.Schema
	past, err := b.History.PastTable(r, at)
	if err != nil {
		return RestoredTable{}, err
	}
	for _, table := range []*catalog.Table{t, past} { // The restore discards the rows of the current table, and copies those of the historical table.
		if policies, err := b.Policies(table, r.Location); err != nil {
			return RestoredTable{}, err
		} else if policies.Apply() {
			return RestoredTable{}, policies.Refuse().WithHint("RESTORE TABLE needs all rows. Run it as a role that the policies do not restrict.")
		}
	}
	withheld, err := b.Resolver.Withheld(past, r.Location)
	switch {
	case len(withheld) > 0:
		err = b.ErrorAt(sqlstate.InsufficientPrivilege, r.Location, "%s had another owner at that time, and columns that only that owner may read", t.QualifiedName()).
			WithHint("Copy the other columns with CREATE TABLE AS and AS OF SYSTEM TIME.")
	case err == nil && past.View != nil:
		err = b.ErrorAt(sqlstate.WrongObjectType, r.Location, "%s was a materialized view at that time", t.QualifiedName()).
			WithHint("Copy its rows with INSERT ... SELECT ... AS OF SYSTEM TIME.")
	}
	return RestoredTable{TableName{t.Schema, t.Name}, past}, err
}
