package system

import (
	"cmp"
	"slices"
	"strings"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/valueset"
	"skein/internal/base/sqllex"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/privilege"
	"skein/internal/types/pgtypes"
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

// listObjects returns the objects of a class whose OIDs, names and schemas' OIDs are in three sets, and maybe some from other schemas.
func listObjects(s State, class objectfn.Class, oids, names, in *valueset.Set) (list []listedObject, _ error) {
	from := classTables[class]
	t, _ := LookupFor(s.PostgreSQL, ImplicitSchema, from.table)
	scan, err := NewScan(t, &s)
	if err != nil {
		return nil, err
	}
	columns := []int{t.Column("oid"), t.Column(from.name)}
	if from.schema != "" {
		columns = append(columns, t.Column(from.schema))
	}
	for i, values := range []*valueset.Set{oids, names, in}[:len(columns)] {
		scan.Restrict(columns[i], values)
	}
	rows, err := scan.Read(columns)
	if err != nil {
		return nil, err
	}
	var schemaOIDs []int64
	if from.schema != "" {
		schemaOIDs = columnar.Values[int64](rows.Cols[2])
	}
	s.only.schemas = valueset.Of(schemaOIDs...)
	schemas := map[int64]string{}
	for _, name := range s.schemas() {
		schemas[s.SchemaOID(name)] = name
	}
	if s.Temporary != nil {
		schemas[s.SchemaOID(s.Temporary.TempSchema())] = s.Temporary.TempSchema()
	}
	for i := range rows.Len {
		o := listedObject{columnar.Values[int64](rows.Cols[0])[i], tableName{name: string(rows.Cols[1].BytesAt(i))}}
		if from.schema != "" {
			o.schema = schemas[schemaOIDs[i]]
		}
		if oids.HasNumber(o.oid) && names.HasText(o.name) {
			list = append(list, o)
		}
	}
	// A table goes before an index of the same name.
	slices.SortFunc(list, func(a, b listedObject) int { return cmp.Compare(a.oid, b.oid) })
	return slices.Compact(list), nil
}

// askedObjects returns the objects that a state is asked about, with all others that decide how they are named. It also
// returns the schemas in which it has searched.
func askedObjects(s State, class objectfn.Class, path []string) (_ []listedObject, schemas *valueset.Set, _ error) {
	if s.asked == nil {
		all, err := listObjects(s, class, nil, nil, nil)
		return all, nil, err
	}
	list, err := listObjects(s, class, valueset.Of(s.asked.OIDs...), nil, nil)
	if err != nil {
		return nil, nil, err
	}
	for _, parts := range s.asked.Names {
		parts = append([]string{""}, parts...)
		list = append(list, listedObject{tableName: tableName{parts[len(parts)-2], parts[len(parts)-1]}})
	}
	names, schemas, schemaOIDs := new(valueset.Set), valueset.Of(path...), new(valueset.Set)
	for _, o := range list {
		names.Add(o.name)
		names.Add(strings.TrimPrefix(o.name, "_")) // the elements of an array type
		schemas.Add(o.schema)
	}
	if s.Temporary != nil {
		schemas.Add(s.Temporary.TempSchema())
	}
	for schema := range schemas.Texts {
		schemaOIDs.Add(s.SchemaOID(schema))
	}
	list, err = listObjects(s, class, nil, names, schemaOIDs)
	return list, schemas, err
}

// Directory lists the objects of a class that the state's session sees. path has the schemas in lookup order.
func Directory(s State, class objectfn.Class, path []string) (objectfn.Directory, error) {
	d, access := objectfn.Directory{Class: class, Database: Catalog}, s.Meta.AccessOf(s.Role)
	list, searched, err := askedObjects(s, class, path)
	s.only.schemas = searched
	d.Denied = slices.DeleteFunc(s.schemas(), func(schema string) bool { return access.Schema(schema, privilege.Usage) == nil })
	path = slices.DeleteFunc(slices.Concat(path, []string{""}), func(schema string) bool { return slices.Contains(d.Denied, schema) })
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
		hasName := func(schema string) bool { return count[tableName{schema, o.name}] > 0 }
		hasOwn := func(schema string) bool { return schema != ImplicitSchema && hasName(schema) }
		first := slices.IndexFunc(path, hasName)
		hidesBuiltIn := class == objectfn.Type && yieldsToUsers(o.name) && slices.ContainsFunc(path, hasOwn)
		if hidesBuiltIn {
			first = slices.IndexFunc(path, hasOwn)
		}
		if class == objectfn.Function && count[o.tableName] > 1 { // An overloaded function cannot be found by its name alone.
			entry.Names = nil
		} else if first >= 0 && path[first] == o.schema {
			entry.Names, entry.Value = append(entry.Names, []string{o.name}), sqllex.QuoteIfNeeded(o.name)
		}
		if class == objectfn.Type {
			if item, ok := strings.CutPrefix(o.name, "_"); ok && count[tableName{o.schema, item}] > 0 {
				entry.Value = strings.TrimSuffix(entry.Value, sqllex.QuoteIfNeeded(o.name)) + sqllex.QuoteIfNeeded(item) + "[]"
			}
			if !hidesBuiltIn {
				entry.Value = cmp.Or(standardTypeName(o.oid), entry.Value)
			}
			if enum := enumArrays[o.oid]; enum != nil {
				entry.Value = catalog.EnumName{Type: enum, Array: true, Visible: len(entry.Names) > 1}.String()
			}
		}
		d.Objects = append(d.Objects, entry)
	}
	return d, err
}

// yieldsToUsers reports whether a user's type on the search path hides the built-in type of a name, as it does for the binder.
func yieldsToUsers(name string) bool {
	name = strings.TrimPrefix(name, "_")
	return name == inetType.udt || name == cidrType.udt
}

// standardTypeName returns the name of a built-in type, or "".
func standardTypeName(oid int64) string {
	t, array, _ := pgtypes.Find(uint32(min(oid, pgtypes.FirstObject)))
	if array {
		return t.SQLName + "[]"
	}
	return t.SQLName
}
