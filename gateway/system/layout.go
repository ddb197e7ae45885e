package system

import (
	"cmp"
	"embed"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/pgtypes"
)

// The files in layouts declare every system table, one paragraph for each. A file's name begins with the schema.
//
//	NAME table|view OID
//		COLUMN ...
//		flight: COLUMN ...
//
// The first list has the columns of a PostgreSQL session, which are those of PostgreSQL 15. A column is one of:
//
//	name:type          Every row must set it.
//	name:type=default  A row that does not set it has the default.
//	name:type?         A row that does not set it has NULL.
//
// The second list has the columns of a Flight session, which lacks the table if there is no such list. There,
// a bare name is PostgreSQL's column with the type that flightType chooses, and * stands for all of PostgreSQL's
// columns. A full declaration adds a column, or replaces the one of that name.
//
// A table with only its NAME on the first line has one list, for both protocols.
//
//go:embed layouts
var layoutFiles embed.FS

// layout is a system table as one protocol shows it.
type layout struct {
	descriptor *catalog.Table
	columns    map[string]int // the ordinals by name, or otherProtocol
	defaults   []any          // the values with which a row begins

	// Only PostgreSQL's layouts have these. Their descriptors end with the column tableoid, which in a table follows xmin.
	oid  int64
	view bool
}

func (l *layout) allColumns() []int {
	all := make([]int, len(l.defaults))
	for i := range all {
		all[i] = i
	}
	return all
}

// otherProtocol is the ordinal of a column that only the other protocol's layout has.
const otherProtocol = -1

// required is the default of a column that every row must set.
type required struct{}

// layoutSet has the layouts of all system tables.
type layoutSet struct {
	flight, postgres map[tableName]*layout
	names            []tableName // sorted, without DuckDB's listings
}

// layouts parses the files on first use. It panics if one is malformed.
var layouts = sync.OnceValue(func() *layoutSet {
	all := &layoutSet{flight: map[tableName]*layout{}, postgres: map[tableName]*layout{}}
	files, _ := layoutFiles.ReadDir("layouts") // Reading an embedded file cannot fail.
	for _, file := range files {
		text, _ := layoutFiles.ReadFile("layouts/" + file.Name())
		schema, _, _ := strings.Cut(file.Name(), ".")
		for paragraph := range strings.SplitSeq(string(text), "\n\n") {
			all.parseTable(schema, paragraph)
		}
	}
	slices.SortFunc(all.names, func(a, b tableName) int { return cmp.Or(cmp.Compare(a.schema, b.schema), cmp.Compare(a.name, b.name)) })
	return all
})

// layoutOf returns the layout with which a session sees a table, or nil. A PostgreSQL session gets Flight's layout
// of a table that PostgreSQL's catalog lacks.
func layoutOf(postgreSQL bool, name tableName) *layout {
	if l := layouts().postgres[name]; l != nil && postgreSQL {
		return l
	}
	return layouts().flight[name]
}

func (all *layoutSet) parseTable(schema, paragraph string) {
	firstLine, lists, _ := strings.Cut(paragraph, "\n")
	first, second, shared := strings.Cut(lists, "flight:")
	header, columns := strings.Fields(firstLine), parseColumns(first)
	name := tableName{schema, header[0]}
	if !isDuckDBListing(name) {
		all.names = append(all.names, name)
	}
	if len(header) == 1 {
		all.flight[name] = newLayout(name, columns)
		return
	}
	var flight []layoutColumn
	if shared {
		flight = flightColumns(columns, parseColumns(second))
		all.flight[name] = newLayout(name, flight, columns...)
	}
	if header[1] == "table" { // See stamper.
		columns = append(columns, layoutColumn{"xmin", "xmin", "?"})
	}
	l := newLayout(name, append(columns, layoutColumn{"tableoid", "tableoid", "=" + header[2]}), flight...)
	l.oid, l.view = layoutNumber(header[2]), header[1] == "view"
	all.postgres[name] = l
}

// layoutColumn is one word of a layout file. suffix is "", "?", or the default with its "=".
type layoutColumn struct{ name, typeName, suffix string }

func parseColumns(list string) (columns []layoutColumn) {
	for word := range strings.FieldsSeq(list) {
		var c layoutColumn
		c.name, c.typeName, _ = strings.Cut(word, ":")
		if at := strings.IndexAny(c.typeName, "=?"); at >= 0 {
			c.typeName, c.suffix = c.typeName[:at], c.typeName[at:]
		}
		columns = append(columns, c)
	}
	return columns
}

// flightColumns expands the list after "flight:".
func flightColumns(postgres, listed []layoutColumn) (columns []layoutColumn) {
	for _, word := range listed {
		before := len(columns)
		for _, c := range postgres {
			if word.name == "*" || word.name == c.name && word.typeName == "" {
				columns = append(columns, layoutColumn{c.name, flightType(c.typeName), c.suffix})
			}
		}
		if at := slices.IndexFunc(columns[:before], func(c layoutColumn) bool { return c.name == word.name }); at >= 0 {
			columns[at] = word
		} else if len(columns) == before {
			columns = append(columns, word) // layoutType refuses a misspelt bare name, which has no type.
		}
	}
	return columns
}

// flightType returns the type that Flight's column has in place of PostgreSQL's. Arrays and vectors become
// the text that PostgreSQL prints for them.
func flightType(postgres string) string {
	switch postgres {
	case "oid", "int2", "int4", "int8":
		return "int8"
	case "bool", "timestamptz", "interval":
		return postgres
	}
	return "text"
}

// newLayout builds a layout from its columns and those of the other protocol.
func newLayout(name tableName, columns []layoutColumn, others ...layoutColumn) *layout {
	t := &catalog.Table{Schema: name.schema, Name: name.name, System: true}
	l := &layout{descriptor: t, columns: make(map[string]int, len(columns))}
	for _, c := range others {
		l.columns[c.name] = otherProtocol
	}
	for i, c := range columns {
		dt := layoutType(c.typeName)
		if dt == nil {
			panic(fmt.Sprintf("column %s of system table %s has the unknown type %q", c.name, name.name, c.typeName))
		}
		t.Columns = append(t.Columns, catalog.Column{Name: c.name, Type: dt, Nullable: true})
		l.columns[c.name], l.defaults = i, append(l.defaults, layoutDefault(dt, c.suffix))
	}
	t.AssignColumnIDs()
	return l
}

func layoutDefault(dt arrow.DataType, suffix string) any {
	switch {
	case suffix == "":
		return required{}
	case suffix == "?":
		return nil
	case dt.ID() == arrow.STRING:
		return suffix[1:]
	case dt.ID() == arrow.BOOL:
		return suffix == "=t"
	}
	return layoutNumber(suffix[1:])
}

func layoutNumber(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		panic(fmt.Sprintf("a layout has %q for a number", text))
	}
	return n
}

// layoutType returns the type of a PostgreSQL type name, or nil.
func layoutType(name string) arrow.DataType {
	if element, ok := strings.CutPrefix(name, "_"); ok {
		return arrow.ListOf(layoutType(element))
	}
	if dt := cmp.Or(layoutTypes[name], pgtypes.Alias(name)); dt != nil {
		return dt
	}
	t, _ := pgtypes.Named(name)
	dt, _ := catalog.ParseType(t.SQLName)
	return dt
}

var layoutTypes = map[string]arrow.DataType{"timestamptz": catalog.TimestampTZ, "tableoid": pgtypes.TableOID, "xmin": pgtypes.XMin}

// hasPostgresLayout reports whether a descriptor has the columns of PostgreSQL's catalog.
func hasPostgresLayout(t *catalog.Table) bool {
	return t.System && len(t.Columns) > 0 && t.Columns[len(t.Columns)-1].Type == pgtypes.TableOID
}

// isCatalogTable reports whether a descriptor has PostgreSQL's layout, and is a table and not a view in PostgreSQL.
func isCatalogTable(t *catalog.Table) bool {
	return hasPostgresLayout(t) && !layouts().postgres[tableName{t.Schema, t.Name}].view
}

// listedColumns are a relation's columns without xmin and tableoid.
func listedColumns(t *catalog.Table) []catalog.Column {
	switch n := len(t.Columns); {
	case !hasPostgresLayout(t):
		return t.Columns
	case t.Columns[n-2].Type == pgtypes.XMin:
		return t.Columns[:n-2]
	default:
		return t.Columns[:n-1]
	}
}
