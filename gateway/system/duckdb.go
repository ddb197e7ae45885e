package system

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/internal/types/coltype"
	"skein/sql/bind"
)

// DuckDB's listings, such as duckdb_tables() and PRAGMA show_tables, are tables of schema skein that no catalog lists. Like
// information_schema, they show only the objects on which the role has a privilege.

func isDuckDBListing(t tableName) bool {
	return t.schema == Schema && (strings.HasPrefix(t.name, "duckdb_") || strings.HasPrefix(t.name, "pragma_") || t.name == "sqlite_master")
}

// userRelations returns the tables and views that the session sees, by schema and name.
func userRelations(s *State) []*catalog.Table {
	list := slices.DeleteFunc(slices.Concat(selected(s).tables, selected(s).views), func(t *catalog.Table) bool { return t.StateOf != 0 })
	slices.SortFunc(list, func(a, b *catalog.Table) int {
		return cmp.Or(cmp.Compare(a.Schema, b.Schema), cmp.Compare(a.Name, b.Name))
	})
	return list
}

func userTables(s *State) []*catalog.Table {
	return slices.DeleteFunc(userRelations(s), func(t *catalog.Table) bool { return t.Kind() == catalog.KindView })
}

// listedSchema returns the name by which the session refers to a schema.
func listedSchema(name string) string {
	if strings.HasPrefix(name, catalog.TempSchemaPrefix) {
		return "pg_temp"
	}
	return name
}

func (r *rows) setPlace(s *State, schema string) *rows {
	return r.set("database_oid", DatabaseOIDFor(false)).set("schema_name", listedSchema(schema)).set("schema_oid", s.SchemaOID(schema))
}

func (r *rows) setDuckDBTable(s *State, t *catalog.Table) *rows {
	return r.setPlace(s, t.Schema).set("table_name", t.Name).set("table_oid", s.RelationOID(t))
}

func (r *rows) setCreate(s *State, t *catalog.Table) *rows {
	return r.setText("sql", func() string { return skeinText(s).Create(t) + ";" })
}

func fillDuckDBTables(s *State, r *rows) {
	for _, t := range userTables(s) {
		r.row().setDuckDBTable(s, t).set("comment", unlessZero(t.Comment)).set("temporary", t.Temporary != nil).
			set("has_primary_key", len(t.PrimaryKey) > 0).set("column_count", len(t.Columns)).
			set("index_count", len(s.indexesOf(t))+len(t.ForeignKeys)).set("check_constraint_count", len(t.Checks)).setCreate(s, t)
		if size, known := s.measure(t); known {
			r.set("estimated_size", size.rows)
		}
	}
}

func fillDuckDBViews(s *State, r *rows) {
	for _, v := range userRelations(s) {
		if v.Kind() == catalog.KindView {
			r.row().setPlace(s, v.Schema).set("view_name", v.Name).set("view_oid", s.RelationOID(v)).set("comment", unlessZero(v.Comment)).
				set("temporary", v.Temporary != nil).set("column_count", len(v.Columns)).set("is_bound", bind.UnresolvedQuery(v) == "").setCreate(s, v)
		}
	}
}

func fillDuckDBColumns(s *State, r *rows) {
	access := s.Meta.AccessOf(s.Role)
	for _, t := range userRelations(s) {
		for i := range t.Columns {
			c := &t.Columns[i]
			if !access.SeesColumn(t, i) {
				continue
			}
			kind := s.typeOf(c)
			r.row().setDuckDBTable(s, t).set("column_name", c.Name).set("column_index", i+1).set("comment", unlessZero(c.Comment)).
				set("column_default", unlessZero(defaultOf(s, c))).set("is_nullable", c.Nullable).set("data_type", bind.DuckDBTypeName(c.Type)).
				set("data_type_id", kind.oid).set("is_generated", c.Generated != "").set("generation_expression", unlessZero(skeinText(s).Generated(t, c)))
			if decimal, ok := coltype.FixedType(c.Type).(*arrow.Decimal128Type); ok {
				r.set("numeric_precision", int(decimal.Precision)).set("numeric_precision_radix", 10).set("numeric_scale", int(decimal.Scale))
			} else if kind.bits > 0 {
				r.set("numeric_precision", kind.bits).set("numeric_precision_radix", 2).set("numeric_scale", 0)
			} else if c.MaxLength > 0 {
				r.set("character_maximum_length", int64(c.MaxLength))
			}
		}
	}
}

func namesAt(t *catalog.Table, ordinals []int) []string {
	names := make([]string, len(ordinals))
	for i, at := range ordinals {
		names[i] = t.Columns[at].Name
	}
	return names
}

func quotedList(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = sqllex.QuoteIfNeeded(name)
	}
	return "(" + strings.Join(quoted, ", ") + ")"
}

func fillDuckDBConstraints(s *State, r *rows) {
	count := 0
	for _, t := range userTables(s) {
		add := func(kind, name, text string, ordinals []int) *rows {
			positions := make([]int64, len(ordinals))
			for i, at := range ordinals {
				positions[i] = int64(at)
			}
			count++
			return r.row().setDuckDBTable(s, t).set("constraint_index", count-1).set("constraint_type", kind).set("constraint_name", name).
				set("constraint_text", text).set("constraint_column_indexes", positions).set("constraint_column_names", namesAt(t, ordinals)).
				set("referenced_column_names", []string{})
		}
		for _, x := range s.keyConstraints(t) {
			kind, _ := x.constraintType()
			add(kind, x.Name, kind+quotedList(namesAt(t, x.ordinals)), x.ordinals)
		}
		for i, c := range t.Columns {
			if !c.Nullable {
				add("NOT NULL", t.Name+"_"+c.Name+"_not_null", "NOT NULL", []int{i})
			}
		}
		for _, check := range t.Checks {
			condition := "(" + skeinText(s).Condition(t, check) + ")"
			add("CHECK", check.Name, "CHECK("+condition+")", t.Ordinals(check.Columns)).set("expression", condition)
		}
		for _, k := range s.foreignKeysOf(t) {
			referenced := namesAt(k.Parent, k.ParentOrdinals())
			text := "FOREIGN KEY " + quotedList(namesAt(t, k.ChildOrdinals())) + " REFERENCES " + sqllex.QuoteIfNeeded(k.Parent.Name) + quotedList(referenced)
			add("FOREIGN KEY", k.Key.Name, text, k.ChildOrdinals()).set("referenced_table", k.Parent.Name).set("referenced_column_names", referenced)
		}
	}
}

// fillDuckDBIndexes leaves out the indexes of constraints, as DuckDB does.
func fillDuckDBIndexes(s *State, r *rows) {
	for _, t := range userTables(s) {
		for _, x := range s.indexesOf(t) {
			if x.Constraint {
				continue
			}
			elements := make([]string, len(x.ordinals))
			for part := range elements {
				elements[part] = x.element(t, part)
			}
			r.row().setDuckDBTable(s, t).set("index_name", x.Name).set("index_oid", x.oid).set("comment", unlessZero(x.Comment)).
				set("is_unique", x.Unique).set("expressions", "["+strings.Join(elements, ", ")+"]").set("sql", s.indexDefinition(t, x)+";")
		}
	}
}

// fillSQLiteMaster lists the tables, views and indexes as SQLite does.
func fillSQLiteMaster(s *State, r *rows) {
	for _, t := range userRelations(s) {
		r.row().set("name", t.Name).set("tbl_name", t.Name).setCreate(s, t)
		if t.Kind() == catalog.KindView {
			r.set("type", "view")
			continue
		}
		r.set("type", "table")
		for _, x := range s.indexesOf(t) {
			if !x.Constraint {
				r.row().set("type", "index").set("name", x.Name).set("tbl_name", t.Name).set("sql", s.indexDefinition(t, x)+";")
			}
		}
	}
}

func fillDuckDBSequences(s *State, r *rows) {
	access := s.Meta.AccessOf(s.Role)
	for _, q := range selected(s).sequences {
		cycle := map[bool]string{false: "NO CYCLE", true: "CYCLE"}[q.Cycle]
		r.row().setPlace(s, q.Schema).set("sequence_name", q.Name).set("sequence_oid", s.sequenceOID(q)).
			set("temporary", q.Temporary != nil).set("start_value", q.Start).set("min_value", q.Min).set("max_value", q.Max).
			set("increment_by", q.Increment).set("cycle", q.Cycle).
			set("sql", fmt.Sprintf("CREATE SEQUENCE %s.%s INCREMENT BY %d MINVALUE %d MAXVALUE %d START %d %s;",
				sqllex.QuoteIfNeeded(listedSchema(q.Schema)), sqllex.QuoteIfNeeded(q.Name), q.Increment, q.Min, q.Max, q.Start, cycle))
		if q.Called && access.Sequence(q, privilege.Usage|privilege.Select) == nil {
			r.set("last_value", q.Last)
		}
	}
}

func fillDuckDBSchemas(s *State, r *rows) {
	access := s.Meta.AccessOf(s.Role)
	for _, name := range s.schemas() {
		if access.Schema(name, privilege.Usage) == nil {
			r.row().set("oid", s.SchemaOID(name)).set("database_oid", DatabaseOIDFor(false)).set("schema_name", listedSchema(name)).
				set("comment", unlessZero(shownSchemaComment(s, name))).set("internal", name == catalog.DefaultSchema || catalog.ReservedSchema(name))
		}
	}
}

func fillDuckDBDatabases(_ *State, r *rows) { r.row().set("database_oid", DatabaseOIDFor(false)) }

func fillShownTables(s *State, r *rows) {
	var names []string
	for _, t := range userRelations(s) {
		if slices.Contains(s.Path, t.Schema) {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		r.row().set("name", name)
	}
}

func fillExpandedTables(s *State, r *rows) {
	access := s.Meta.AccessOf(s.Role)
	for _, t := range userRelations(s) {
		names, types := []string{}, []string{}
		for i, c := range t.Columns {
			if access.SeesColumn(t, i) {
				names, types = append(names, c.Name), append(types, bind.DuckDBTypeName(c.Type))
			}
		}
		r.row().set("schema", listedSchema(t.Schema)).set("name", t.Name).set("column_names", names).set("column_types", types).
			set("temporary", t.Temporary != nil)
	}
}
