package system

import (
	"cmp"
	"slices"
	"strings"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/pgtypes"
	"skein/internal/base/sqllex"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/privilege"
	"skein/planner"
)

// classTables has the table that lists each class, and its columns for the name and the schema's oid.
var classTables = map[objectfn.Class]struct{ table, name, schema string }{
	objectfn.Relation: {"pg_class", "relname", "relnamespace"}, objectfn.Type: {"pg_type", "typname", "typnamespace"},
	objectfn.Function: {"pg_proc", "proname", "pronamespace"}, objectfn.Schema: {"pg_namespace", "nspname", ""},
	objectfn.Role: {"pg_roles", "rolname", ""}, objectfn.Database: {"pg_database", "datname", ""},
}

// listedObject is a row of one of classTables.
type listedObject struct {
	oid int64
	tableName
}

func listObjects(s State, class objectfn.Class) ([]listedObject, error) {
	s.Stats = func(*catalog.Table) planner.TableStats { return planner.TableStats{} }
	from := classTables[class]
	t, _ := LookupFor(s.PostgreSQL, ImplicitSchema, from.table)
	rows, err := Read(t, &s)
	if err != nil {
		return nil, err
	}
	schemas := map[int64]string{}
	for _, name := range s.schemas() {
		schemas[s.SchemaOID(name)] = name
	}
	if s.Temporary != nil {
		schemas[s.SchemaOID(s.Temporary.TempSchema())] = s.Temporary.TempSchema()
	}
	list := make([]listedObject, rows.Len)
	oids, names := columnar.Values[int64](rows.Cols[t.Column("oid")]), rows.Cols[t.Column(from.name)]
	for i := range list {
		list[i].oid, list[i].name = oids[i], string(names.BytesAt(i))
		if from.schema != "" {
			list[i].schema = schemas[columnar.Values[int64](rows.Cols[t.Column(from.schema)])[i]]
		}
	}
	// A table goes before an index of the same name.
	slices.SortFunc(list, func(a, b listedObject) int { return cmp.Compare(a.oid, b.oid) })
	return slices.Compact(list), nil
}

// Directory lists the objects of a class that the state's session sees. path has the schemas in lookup order.
func Directory(s State, class objectfn.Class, path []string) (objectfn.Directory, error) {
	d, access := objectfn.Directory{Class: class, Database: Catalog}, s.Meta.AccessOf(s.Role)
	d.Denied = slices.DeleteFunc(s.schemas(), func(schema string) bool { return access.Schema(schema, privilege.Usage) == nil })
	path = slices.DeleteFunc(slices.Concat(path, []string{""}), func(schema string) bool { return slices.Contains(d.Denied, schema) })
	list, err := listObjects(s, class)
	count := map[tableName]int{}
	for _, o := range list {
		count[o.tableName]++
	}
	enumArrays := map[int64]*catalog.Object{}
	for _, o := range s.enums() {
		enumArrays[s.arrayOID(s.enumType(o.EnumType()))] = o
	}
	for _, o := range list {
		entry := objectfn.Object{OID: o.oid, Names: [][]string{{o.schema, o.name}}, Value: sqllex.QuoteIfNeeded(o.schema) + "." + sqllex.QuoteIfNeeded(o.name)}
		if s.Temporary != nil && o.schema == s.Temporary.TempSchema() {
			entry.Names = append(entry.Names, []string{"pg_temp", o.name})
		}
		first := slices.IndexFunc(path, func(schema string) bool { return count[tableName{schema, o.name}] > 0 })
		if class == objectfn.Function && count[o.tableName] > 1 { // An overloaded function cannot be found by its name alone.
			entry.Names = nil
		} else if first >= 0 && path[first] == o.schema {
			entry.Names, entry.Value = append(entry.Names, []string{o.name}), sqllex.QuoteIfNeeded(o.name)
		}
		if class == objectfn.Type {
			if item, ok := strings.CutPrefix(o.name, "_"); ok && count[tableName{o.schema, item}] > 0 {
				entry.Value = strings.TrimSuffix(entry.Value, sqllex.QuoteIfNeeded(o.name)) + sqllex.QuoteIfNeeded(item) + "[]"
			}
			entry.Value = cmp.Or(standardTypeName(o.oid), entry.Value)
			if enum := enumArrays[o.oid]; enum != nil {
				entry.Value = catalog.EnumName{Type: enum, Array: true, Visible: len(entry.Names) > 1}.String()
			}
		}
		d.Objects = append(d.Objects, entry)
	}
	return d, err
}

// standardTypeName returns the name of a built-in type, or "".
func standardTypeName(oid int64) string {
	t, array, _ := pgtypes.Find(uint32(min(oid, pgtypes.FirstObject)))
	if array {
		return t.SQLName + "[]"
	}
	return t.SQLName
}

// Signatures lists the functions as regprocedure prints them. path has the schemas in lookup order.
func Signatures(s State, path []string) (objectfn.Directory, error) {
	d, err := Directory(s, objectfn.Function, path)
	// Clients recognize the array types by this one.
	d.Objects = slices.Insert(d.Objects, 0, objectfn.Object{OID: typeRoutines()["array_in"], Value: "array_in(cstring,oid,integer)"})
	for _, o := range s.functions() {
		name, types := o.QualifiedName(), make([]string, len(o.Function.Params))
		if slices.Contains(path, o.Schema) {
			name = sqllex.QuoteIfNeeded(o.Name)
		}
		for i, p := range o.Function.Params {
			types[i] = cmp.Or(standardTypeName(s.typeOf(&p).oid), catalog.TypeName(p.Type))
		}
		// The first entry of an identifier counts.
		d.Objects = slices.Insert(d.Objects, 0, objectfn.Object{OID: s.FunctionOID(o), Value: name + "(" + strings.Join(types, ",") + ")"})
	}
	return d, err
}
