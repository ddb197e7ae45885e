package bind

import (
	"cmp"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	registerDDL((*ddlBinder).createSequence)
	registerVerb(parse.ReplaceSequence, (*binder).replaceSequence)
	registerDDL((*ddlBinder).alterSequence)
	registerDDL((*ddlBinder).renameSequence, pgquery.ObjectType_OBJECT_SEQUENCE)
	registerDDL((*ddlBinder).moveSequence, pgquery.ObjectType_OBJECT_SEQUENCE)
	registerDDL((*ddlBinder).dropSequence, pgquery.ObjectType_OBJECT_SEQUENCE)
}

// DefineSequence is CREATE SEQUENCE or ALTER SEQUENCE.
type DefineSequence struct {
	// Sequence is the whole new definition. A sequence to create has no ID. Sequence is
	// nil if IF EXISTS found nothing.
	Sequence *catalog.Sequence
	// Restart, if set, is the next value.
	Restart     *int64
	IfNotExists bool
	// Temporary is as in CreateTable.
	Temporary bool
}

func (d *DefineSequence) substitute(*substitution) (Statement, error) { return d, nil }

// DropSequence removes sequences, and with Cascade the defaults that use them.
type DropSequence struct {
	IDs     []catalog.SequenceID
	Cascade bool
}

func (d *DropSequence) substitute(*substitution) (Statement, error) { return d, nil }

// NameOf converts the parts of a relation's dotted name.
func NameOf(parts []string) (TableName, error) {
	switch n := len(parts); {
	case n == 1:
		return TableName{Name: parts[0]}, nil
	case n == 2 || n == 3 && parts[0] == parse.Database:
		return TableName{parts[n-2], parts[n-1]}, nil
	case n == 3:
		return TableName{}, sqlstate.New(sqlstate.FeatureNotSupported, "a relation of another database is not supported")
	}
	return TableName{}, sqlstate.New(sqlstate.InvalidName, "the name of a relation must have the form name or schema.name")
}

// sequence looks a sequence up. With ifExists it returns nil for a missing one.
func (b *ddlBinder) sequence(parts []string, ifExists bool) (q *catalog.Sequence, err error) {
	name, err := NameOf(parts)
	if err != nil {
		return nil, err
	}
	err = sqlstate.New(sqlstate.UndefinedTable, "sequence %q does not exist", name.Name)
	if sequences := b.lookup.Env.Relations.Sequences; sequences != nil {
		q, err = sequences.Sequence(b.lookup.Ctx, name.Schema, name.Name)
	}
	if ifExists && sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
		return nil, nil
	}
	return q, err
}

func (b *ddlBinder) createSequence(stmt *pgquery.CreateSeqStmt) (*DefineSequence, error) {
	schema, temporary, err := b.newTableSchema(stmt.Sequence)
	if err != nil {
		return nil, err
	}
	q := &catalog.Sequence{Schema: schema, Name: stmt.Sequence.Relname, SequenceOptions: sqltype.PlainSequence(catalog.BigInt)}
	out := &DefineSequence{Sequence: q, IfNotExists: stmt.IfNotExists, Temporary: temporary}
	return out, b.sequenceOptions(out, stmt.Options)
}

// replaceSequence binds CREATE OR REPLACE SEQUENCE. An existing sequence gets the new options, and restarts.
func (b *binder) replaceSequence() (*DefineSequence, error) {
	out, err := b.ddl().createSequence(b.Statement().Tree.GetCreateSeqStmt())
	if err != nil {
		return nil, err
	}
	if out.IfNotExists {
		return nil, b.ErrorAt(sqlstate.SyntaxError, -1, "OR REPLACE and IF NOT EXISTS exclude each other")
	}
	q := out.Sequence
	old, err := b.ddl().sequence([]string{cmp.Or(q.Schema, querybind.TempSchema), q.Name}, true)
	if old == nil {
		return out, err
	}
	q.ID, q.Schema, q.Version, q.Temporary = old.ID, old.Schema, old.Version, old.Temporary
	if q.OwnerTable == 0 {
		q.OwnerTable, q.OwnerColumn = old.OwnerTable, old.OwnerColumn
	}
	return &DefineSequence{Sequence: q, Restart: cmp.Or(out.Restart, &q.Start)}, nil
}

func (b *ddlBinder) sequenceOptions(out *DefineSequence, options []*pgquery.Node) error {
	restart, owner, err := b.definitions().SequenceOptions(out.Sequence, options)
	out.Restart = restart
	if err != nil || owner == nil {
		return err
	}
	return b.ownedBy(out.Sequence, owner)
}

func (b *ddlBinder) ownedBy(q *catalog.Sequence, def *pgquery.DefElem) error {
	parts := syntax.Strings(def.Arg.GetList().GetItems())
	if len(parts) == 1 && parts[0] == "none" {
		q.OwnerTable, q.OwnerColumn = 0, 0
		return nil
	}
	name, err := NameOf(parts[:len(parts)-1])
	if err != nil {
		return b.ErrorAt(sqlstate.SyntaxError, def.Location, "OWNED BY takes table.column or NONE")
	}
	owner := &pgquery.RangeVar{Schemaname: name.Schema, Relname: name.Name, Location: def.Location}
	if t, err := b.lookup.Resolver.Table(owner); err == nil && t.Kind() == catalog.KindView {
		return b.Unsupported(def.Location, "OWNED BY a column of view %s", t.QualifiedName()).WithHint("Name a column of a table, or NONE.")
	}
	t, err := b.lookup.Resolver.TargetTable(owner)
	if err != nil {
		return err
	}
	at, err := b.definitions().Ordinal(t, parts[len(parts)-1], def.Location)
	if err == nil {
		q.OwnerTable, q.OwnerColumn = t.ID, t.ColumnID(at)
	}
	return err
}

// changeSequence binds an ALTER SEQUENCE, whose change gets a copy of the definition.
func (b *ddlBinder) changeSequence(r *pgquery.RangeVar, ifExists bool, change func(*DefineSequence) error) (*DefineSequence, error) {
	q, err := b.sequence([]string{cmp.Or(r.Catalogname, parse.Database), r.Schemaname, r.Relname}, ifExists)
	if q == nil {
		return &DefineSequence{}, b.WithLocation(err, r.Location)
	}
	out := &DefineSequence{Sequence: new(*q)}
	return out, change(out)
}

func (b *ddlBinder) alterSequence(stmt *pgquery.AlterSeqStmt) (*DefineSequence, error) {
	return b.changeSequence(stmt.Sequence, stmt.MissingOk, func(out *DefineSequence) error { return b.sequenceOptions(out, stmt.Options) })
}

func (b *ddlBinder) renameSequence(stmt *pgquery.RenameStmt) (*DefineSequence, error) {
	return b.changeSequence(stmt.Relation, stmt.MissingOk, func(out *DefineSequence) error {
		out.Sequence.Name = stmt.Newname
		return nil
	})
}

func (b *ddlBinder) moveSequence(stmt *pgquery.AlterObjectSchemaStmt) (*DefineSequence, error) {
	return b.changeSequence(stmt.Relation, stmt.MissingOk, func(out *DefineSequence) error {
		if out.Sequence.Temporary != nil || out.Sequence.OwnerTable != 0 {
			return b.Unsupported(stmt.Relation.Location, "SET SCHEMA of a temporary or owned sequence")
		}
		out.Sequence.Schema = stmt.Newschema
		return nil
	})
}

func (b *ddlBinder) dropSequence(stmt *pgquery.DropStmt) (*DropSequence, error) {
	out := &DropSequence{Cascade: stmt.Behavior == pgquery.DropBehavior_DROP_CASCADE}
	for _, o := range stmt.Objects {
		q, err := b.sequence(syntax.Strings(o.GetList().GetItems()), stmt.MissingOk)
		if err != nil {
			return nil, err
		}
		if q != nil {
			out.IDs = append(out.IDs, q.ID)
		}
	}
	return out, nil
}
