package bind

import (
	"slices"
	"strings"

	"skein/catalog"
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
type StoredCatalog = querybind.StoredCatalog

// Printer writes definitions for the session that reads them.
type Printer = ddltext.Printer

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
		withoutKey := c
		withoutKey.Relation = func(id catalog.TableID) *catalog.Table {
			if id == t.ID {
				return &keyless
			}
			return c.Relation(id)
		}
		_, _, err := querybind.TrialQuery(querybind.NewTrial(&parse.Statement{}, Session{}, withoutKey), v.View, nil)
		if sqlstate.CodeOf(err) == sqlstate.GroupingError {
			tables = append(tables, t)
		}
	}
	return tables
}
