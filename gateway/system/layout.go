package system

import (
	"embed"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/pgtypes"
)

// A PostgreSQL session sees the tables of pg_catalog and information_schema with the columns of
// PostgreSQL 15. The files in layouts list them, one paragraph for each table:
//
//	NAME table|view OID
//		COLUMN:TYPE COLUMN:TYPE=CONSTANT ...
//
// The tables in a file named SCHEMA.empty.txt have no rows. Any other takes its rows from postgresFills,
// or else from the fill function of Flight's table. That function's values go to the columns of
// the same names, and it calls rows.set for the rest.
//
//go:embed layouts
var layoutFiles embed.FS

// postgresFills has the tables whose rows Flight does not share. Each function passes values for the
// layout's columns, except those that have a constant.
var postgresFills = map[string]func(*State, *rows){
	"pg_collation": fillCollations, "pg_opclass": fillOperatorClasses, "pg_opfamily": fillOperatorFamilies, "pg_tablespace": fillTablespaces,
	"pg_default_acl": fillDefaultACLs, "pg_group": fillGroups, "pg_rewrite": fillRewrite, "pg_stats": fillColumnStatistics,
	"pg_cursors": fillCursors, "pg_settings": fillSessionSettings, "pg_stat_activity": fillConnections,
	"pg_depend": fillDependencies, "pg_extension": fillExtensions,
	"pg_stat_all_indexes": fillIndexStatistics, "pg_statio_all_tables": fillTableIO,
	"pg_statio_all_indexes": fillIndexStatistics, "pg_statio_user_indexes": fillIndexStatistics,

	"applicable_roles": fillApplicableRoles(false), "administrable_role_authorizations": fillApplicableRoles(true), "enabled_roles": fillEnabledRoles,
	"role_routine_grants": fillRoutinePrivileges(false),
	"usage_privileges":    fillUsagePrivileges(true), "role_usage_grants": fillUsagePrivileges(false),
	"collations": fillStandardCollations("NO PAD"), "collation_character_set_applicability": fillStandardCollations(nil, nil, "UTF8"),
	"column_udt_usage": fillColumnTypeUsage, "constraint_table_usage": fillConstraintTableUsage, "element_types": fillElementTypes,
}

// layout is a system table as a PostgreSQL session sees it.
type layout struct {
	descriptor  *catalog.Table // ends with the column tableoid
	oid         int64
	view, empty bool
	constants   []any // by column; nil where rows differ
	columns     map[string]int
}

// layouts reads the files when the first PostgreSQL session needs them.
var layouts = sync.OnceValue(func() map[tableName]*layout {
	all := map[tableName]*layout{}
	files, _ := layoutFiles.ReadDir("layouts") // Embedded files can be read.
	for _, file := range files {
		text, _ := layoutFiles.ReadFile("layouts/" + file.Name())
		schema, suffix, _ := strings.Cut(file.Name(), ".")
		for paragraph := range strings.SplitSeq(string(text), "\n\n") {
			l := parseLayout(schema, strings.Fields(paragraph))
			l.empty, all[tableName{schema, l.descriptor.Name}] = suffix == "empty.txt", l
		}
	}
	return all
})

func parseLayout(schema string, words []string) *layout {
	t := &catalog.Table{Schema: schema, Name: words[0], System: true}
	l := &layout{descriptor: t, oid: layoutNumber(words[2]), view: words[1] == "view", columns: map[string]int{}}
	for i, word := range words[3:] {
		name, declared, _ := strings.Cut(word, ":")
		typeName, text, constant := strings.Cut(declared, "=")
		dt := layoutType(typeName)
		var value any
		switch {
		case !constant:
		case dt.ID() == arrow.STRING:
			value = text
		case dt.ID() == arrow.BOOL:
			value = text == "t"
		default:
			value = layoutNumber(text)
		}
		t.Columns, l.constants, l.columns[name] = append(t.Columns, catalog.Column{Name: name, Type: dt, Nullable: true}), append(l.constants, value), i
	}
	t.Columns, l.constants = append(t.Columns, catalog.Column{Name: "tableoid", Type: pgtypes.TableOID, Nullable: true}), append(l.constants, l.oid)
	t.AssignColumnIDs()
	return l
}

func layoutNumber(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		panic(fmt.Sprintf("a layout has %q for a number", text))
	}
	return n
}

func layoutType(name string) arrow.DataType {
	if element, ok := strings.CutPrefix(name, "_"); ok {
		return arrow.ListOf(layoutType(element))
	}
	if dt := pgtypes.Alias(name); dt != nil {
		return dt
	}
	if name == "timestamptz" {
		return catalog.TimestampTZ
	}
	t, _ := pgtypes.Named(name)
	dt, err := catalog.ParseType(strings.Replace(t.SQLName, "numeric", "decimal(38,0)", 1))
	if err != nil {
		panic(fmt.Sprintf("a layout has the unknown type %q", name))
	}
	return dt
}

// source returns what fills the table, and the rows that take its values. shared is Flight's table, or zero.
func (l *layout) source(shared table) (table, *rows) {
	r := newRows(l.descriptor)
	r.layout, r.places = l, nil
	fill := postgresFills[l.descriptor.Name]
	if l.empty {
		fill = noRows
	}
	if fill == nil {
		for _, c := range shared.descriptor.Columns {
			at, ok := l.columns[c.Name]
			if !ok || l.constants[at] != nil {
				at = -1
			}
			r.places = append(r.places, at)
		}
		return shared, r
	}
	for at, constant := range l.constants {
		if constant == nil {
			r.places = append(r.places, at)
		}
	}
	return table{l.descriptor, fill}, r
}

// hasLayout reports whether a descriptor is that of a layout.
func hasLayout(t *catalog.Table) bool {
	return t.System && len(t.Columns) > 0 && t.Columns[len(t.Columns)-1].Type == pgtypes.TableOID
}

// isCatalogTable reports whether a descriptor is a layout's, and PostgreSQL has a table in its place.
func isCatalogTable(t *catalog.Table) bool {
	return hasLayout(t) && !layouts()[tableName{t.Schema, t.Name}].view
}

// listedColumns are a relation's columns without tableoid.
func listedColumns(t *catalog.Table) []catalog.Column {
	if hasLayout(t) {
		return t.Columns[:len(t.Columns)-1]
	}
	return t.Columns
}
