package bind

import (
	"cmp"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/tabledef"
	"skein/sqlstate"
)

func init() {
	registerDDL((*ddlBinder).createTable)
}

// CreateTable describes a new table. Its Table has no ids, tablets or version;
// Replicas and Partitioning.Buckets hold the values of this struct.
type CreateTable struct {
	Table       *catalog.Table
	IfNotExists bool
	// Replace drops the table of the same name, if there is one.
	Replace bool
	// Temporary says that the table belongs to the session. Its schema is empty here, and the executor fills it in.
	Temporary bool
	// DropOnCommit says that the temporary table ends with its transaction.
	DropOnCommit bool
	// Tablets is the initial number of tablets. Hash partitioning gives each an equal run of buckets. It is
	// len(Splits)+1 for range partitioning, and 1 without partitioning.
	Tablets int
	// Replicas of each tablet; 0 leaves the choice to the cluster.
	Replicas int
	// Buckets of the hash space, 0 when the table is not hash partitioned.
	Buckets uint32
	// Splits are the lowest keys of the second and later range tablets, one
	// literal of the partition column's type each, ascending.
	Splits []*planner.Literal
}

func (c *CreateTable) substitute(*substitution) (Statement, error) { return c, nil }

func (b *ddlBinder) createTable(stmt *pgquery.CreateStmt) (*CreateTable, error) {
	out, err := b.newTable(stmt)
	if err != nil {
		return nil, err
	}
	layout, err := b.definitions().Create(out.Table, stmt, out.Temporary)
	if err != nil {
		return nil, err
	}
	out.setLayout(layout)
	return out, nil
}

func (c *CreateTable) setLayout(l tabledef.Layout) {
	c.Tablets, c.Replicas, c.Buckets, c.Splits = l.Tablets, c.Table.Replicas, l.Buckets, l.Splits
}

// newTable binds the name and the persistence of a new table.
func (b *ddlBinder) newTable(stmt *pgquery.CreateStmt) (*CreateTable, error) {
	if stmt.Partbound != nil {
		return nil, b.Unsupported(stmt.Relation.GetLocation(), "PARTITION OF")
	}
	if stmt.Oncommit == pgquery.OnCommitAction_ONCOMMIT_DELETE_ROWS {
		return nil, b.Unsupported(-1, "ON COMMIT DELETE ROWS").WithHint("Use ON COMMIT DROP, and create the table in each transaction.")
	}
	if err := b.OnlyFields(stmt, "relation", "table_elts", "partspec", "options", "if_not_exists", "oncommit", "access_method"); err != nil {
		return nil, err
	}
	if err := tabledef.CheckTableMethod(stmt.AccessMethod); err != nil {
		return nil, err
	}
	if stmt.Relation.Relpersistence == "u" {
		b.notice(tabledef.UnloggedNotice)
	}
	schema, temporary, err := b.newTableSchema(stmt.Relation)
	if err != nil {
		return nil, err
	}
	if stmt.Oncommit > pgquery.OnCommitAction_ONCOMMIT_NOOP && !temporary {
		return nil, b.ErrorAt(sqlstate.InvalidTableDefinition, stmt.Relation.Location, "ON COMMIT can only be used on temporary tables")
	}
	c := &CreateTable{
		Table: &catalog.Table{Schema: schema, Name: newRelationName(b.lookup, schema, stmt.Relation.Relname)}, IfNotExists: stmt.IfNotExists, Replace: b.ReplacesTable(),
		Temporary: temporary, DropOnCommit: stmt.Oncommit == pgquery.OnCommitAction_ONCOMMIT_DROP,
	}
	if c.Replace && stmt.IfNotExists {
		return nil, b.ErrorAt(sqlstate.SyntaxError, stmt.Relation.Location, "OR REPLACE cannot be combined with IF NOT EXISTS")
	}
	return c, nil
}

// newTableSchema returns the schema in which CREATE TABLE creates its table, or "" for a temporary table. UNLOGGED
// changes nothing, because every table is durable.
func (b *ddlBinder) newTableSchema(r *pgquery.RangeVar) (schema string, temporary bool, err error) {
	handled := []string{"schemaname", "relname", "inh", "relpersistence"}
	if err := b.OnlyFields(r, handled...); err != nil {
		return "", false, err
	}
	switch {
	case r.Relpersistence == "t" && r.Schemaname != "" && r.Schemaname != querybind.TempSchema:
		return "", false, b.ErrorAt(sqlstate.InvalidTableDefinition, r.Location, "cannot create temporary relation in non-temporary schema")
	case r.Relpersistence == "t" || cmp.Or(r.Schemaname, querybind.CurrentSchema(b.session)) == querybind.TempSchema:
		return "", true, nil
	}
	return b.creationSchema(r.Schemaname), false, nil
}
