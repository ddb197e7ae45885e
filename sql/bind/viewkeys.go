package bind

import (
	"context"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/infobind"
	"skein/sql/internal/querybind"
	"skein/sql/parse"
	"skein/sqlstate"
)

// PostgreSQLText writes definitions as PostgreSQL's catalog functions do.
type PostgreSQLText = ddltext.PostgreSQL

// DefaultSequences lists the schemas and names of the sequences that a column's default draws from.
func DefaultSequences(c *catalog.Column) [][2]string { return ddltext.DefaultSequences(c) }

// ArrayModifier adds the number of dimensions to the type modifier of an array's elements, which may be -1.
func ArrayModifier(element int64, dimensions int) int64 {
	return infobind.ArrayModifier(element, dimensions)
}

// StoredCatalog looks up the objects that stored SQL refers to. It checks no privileges.
type StoredCatalog struct {
	Relation func(catalog.TableID) *catalog.Table
	Object   func(catalog.ObjectID) *catalog.Object
	System   func(schema, name string) (*catalog.Table, bool)
}

// KeysOfView lists the tables whose primary keys the GROUP BY of a view relies on.
func KeysOfView(v *catalog.Table, c StoredCatalog) (tables []*catalog.Table) {
	if !strings.Contains(strings.ToLower(v.View.Query), "group") {
		return nil
	}
	for _, source := range v.View.Sources {
		t := c.Relation(source.Table)
		if t == nil || len(t.PrimaryKey) == 0 || slices.Contains(tables, t) {
			continue
		}
		keyless := *t
		keyless.PrimaryKey = nil
		b := querybind.New(context.Background(), &parse.Statement{}, querybind.Session{}, withoutKey{c, &keyless}, nil)
		b.ReadsNoRows = true
		_, err := b.ViewQuery(v.View.Query, &querybind.ViewScope{Sources: v.View.Sources, Objects: v.View.Objects, Lakes: v.View.Lakes, View: v})
		if sqlstate.CodeOf(err) == sqlstate.GroupingError {
			tables = append(tables, t)
		}
	}
	return tables
}

// withoutKey is a catalog in which one table has lost its primary key.
type withoutKey struct {
	stored  StoredCatalog
	keyless *catalog.Table
}

func (c withoutKey) Relation(id catalog.TableID) *catalog.Table {
	if id == c.keyless.ID {
		return c.keyless
	}
	return c.stored.Relation(id)
}

func (c withoutKey) Table(_ context.Context, schema, name string) (*catalog.Table, error) {
	t, _ := c.stored.System(schema, name)
	return t, nil
}

func (c withoutKey) Object(id catalog.ObjectID) *catalog.Object { return c.stored.Object(id) }

func (withoutKey) TableNames(context.Context, string) []string { return nil }

func (withoutKey) ObjectsNamed(privilege.Kind, string, string) ([]*catalog.Object, error) {
	return nil, nil
}

func (withoutKey) RequireObject(*catalog.Object, privilege.Set, *catalog.Table) error { return nil }
