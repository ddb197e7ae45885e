package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

func init() {
	register((*binder).comment)
}

// Comment sets the comment on one object. A Comment that names none is about the
// database. An empty Text removes the comment.
type Comment struct {
	Schema     string
	Relation   catalog.TableID
	Column     string // of Relation
	Constraint string // of Relation
	Sequence   catalog.SequenceID
	Index      *TableName // The gateway finds its table.
	Text       string
}

func (c *Comment) substitute(*substitution) (Statement, error) { return c, nil }

func (b *binder) comment(stmt *pgquery.CommentStmt) (*Comment, error) {
	c := &Comment{Text: stmt.Comment}
	word, parts := stmt.Object.GetString_().GetSval(), syntax.Strings(stmt.Object.GetList().GetItems())
	switch stmt.Objtype {
	case pgquery.ObjectType_OBJECT_DATABASE:
		return c, b.ddl().checkDatabase(word)
	case pgquery.ObjectType_OBJECT_SCHEMA:
		c.Schema = word
		return c, nil
	case pgquery.ObjectType_OBJECT_SEQUENCE:
		q, err := b.ddl().sequence(parts, false)
		if err != nil {
			return nil, err
		}
		c.Sequence = q.ID
		return c, nil
	case pgquery.ObjectType_OBJECT_INDEX:
		name, err := NameOf(parts)
		c.Index = &name
		return c, err
	case pgquery.ObjectType_OBJECT_TABCONSTRAINT:
		c.Constraint, parts = parts[len(parts)-1], parts[:len(parts)-1]
	case pgquery.ObjectType_OBJECT_COLUMN:
		if len(parts) < 2 {
			return nil, b.ErrorAt(sqlstate.SyntaxError, -1, "the column name must be qualified with its table")
		}
		c.Column, parts = parts[len(parts)-1], parts[:len(parts)-1]
	case pgquery.ObjectType_OBJECT_TABLE, pgquery.ObjectType_OBJECT_VIEW, pgquery.ObjectType_OBJECT_MATVIEW:
	default:
		return nil, b.Unsupported(-1, "COMMENT ON %s", syntax.ObjectName(stmt.Objtype))
	}
	name, err := NameOf(parts)
	if err != nil {
		return nil, err
	}
	t, err := b.Resolver.Table(&pgquery.RangeVar{Schemaname: name.Schema, Relname: name.Name, Location: -1})
	switch kind := relationKinds[stmt.Objtype]; {
	case err != nil:
		return nil, err
	case t.System:
		return nil, b.ErrorAt(sqlstate.WrongObjectType, -1, "%s is a system table: it can only be read", t.QualifiedName())
	case kind != "" && kind != t.Kind():
		return nil, b.ErrorAt(sqlstate.WrongObjectType, -1, "%s is a %s, not a %s", t.QualifiedName(), t.Kind(), kind)
	case c.Column != "":
		c.Column, err = b.storedColumn(t, c.Column)
	}
	c.Relation = t.ID
	return c, err
}

// storedColumn returns the table's spelling of a column name that has no location.
func (b *binder) storedColumn(t *catalog.Table, name string) (string, error) {
	rel, _ := querybind.TableRelation(t, -1)
	name, err := b.MatchColumn(name, -1, querybind.NamesOf(rel.Columns))
	if err == nil && t.Column(name) < 0 {
		err = b.Scalar.Columns.NoColumn(t.Name+"."+name, name, rel.Columns, -1)
	}
	return name, err
}
