package parse

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"skein/internal/base/sqllex"
)

// Database is the name of the only database, which the SQL standard calls a catalog.
const Database = "skein"

// isDatabase reports whether a token may be the name of the database.
func isDatabase(t sqllex.Token) bool {
	return strings.EqualFold(t.Text, Database) || t.Text == `"`+Database+`"`
}

// stripDatabase removes Database from all fully qualified names in a tree. Names with
// another database stay, and the binder refuses them.
func stripDatabase(m protoreflect.Message) {
	switch n := m.Interface().(type) {
	case *pgquery.RangeVar:
		if n.Catalogname == Database {
			n.Catalogname = ""
		}
	case *pgquery.ColumnRef:
		n.Fields = withoutDatabase(n.Fields, 4)
	case *pgquery.FuncCall:
		n.Funcname = withoutDatabase(n.Funcname, 3)
	case *pgquery.TypeName:
		n.Names = withoutDatabase(n.Names, 3)
	case *pgquery.DropStmt:
		for _, object := range n.Objects {
			stripList(object, 3)
		}
	case *pgquery.DefElem: // OWNED BY
		stripList(n.Arg, 4)
	case *pgquery.CommentStmt:
		if n.Objtype == pgquery.ObjectType_OBJECT_COLUMN || n.Objtype == pgquery.ObjectType_OBJECT_TABCONSTRAINT {
			stripList(n.Object, 4)
		} else {
			stripList(n.Object, 3)
		}
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Kind() != protoreflect.MessageKind:
		case f.IsList():
			for i := range v.List().Len() {
				stripDatabase(v.List().Get(i).Message())
			}
		default:
			stripDatabase(v.Message())
		}
		return true
	})
}

func stripList(n *pgquery.Node, full int) {
	if list := n.GetList(); list != nil {
		list.Items = withoutDatabase(list.Items, full)
	}
}

// withoutDatabase removes the database from a name that is fully qualified, with full parts.
func withoutDatabase(parts []*pgquery.Node, full int) []*pgquery.Node {
	if len(parts) == full && parts[0].GetString_().GetSval() == Database {
		return parts[1:]
	}
	return parts
}

// RelationName parses the name of a relation. It returns nil for any other text.
func RelationName(text string) *pgquery.RangeVar {
	statements, err := Parse("REINDEX TABLE " + text) // takes one name and nothing else
	if err != nil || len(statements) != 1 {
		return nil
	}
	return statements[0].Tree.GetReindexStmt().GetRelation()
}
