package system

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/gateway/internal/valueset"
	"skein/internal/base/sqllex"
	"skein/internal/exec/scalar/objectfn"
	"skein/sql/bind"
)

// identities collects the results of pg_identify_object and pg_describe_object. It reads the system tables, and so
// covers whatever they list.
type identities struct {
	state State
	path  []string
	// oids has the objects that are asked about, and those that their names mention. Nil stands for all.
	oids  *valueset.Set
	list  []bind.ObjectIdentity
	known map[catalogEntry]bind.ObjectIdentity
	err   error // the first one
}

// objectKinds has the classes whose objects are identified, each with the type of an object that does not exist.
var objectKinds = [][2]string{
	{"pg_class", "relation"}, {"pg_type", "type"}, {"pg_proc", "routine"}, {"pg_constraint", "constraint"},
	{"pg_attrdef", "default value"}, {"pg_rewrite", "rule"}, {"pg_policy", "policy"},
}

// globalKinds has the classes whose objects are in no schema.
var globalKinds = []struct{ table, column, kind string }{
	{"pg_namespace", "nspname", "schema"}, {"pg_extension", "extname", "extension"}, {"pg_database", "datname", "database"},
	{"pg_language", "lanname", "language"}, {"pg_am", "amname", "access method"}, {"pg_tablespace", "spcname", "tablespace"},
	{"pg_roles", "rolname", "role"},
}

// authIDOID identifies pg_authid, which is the class of roles.
const authIDOID = 1260

var relationKinds = map[string]string{"r": "table", "v": "view", "m": "materialized view", "i": "index", "S": "sequence", "c": "composite type"}

// Identities names the objects that the state's session sees. path has the schemas in lookup order.
func Identities(s State, path []string) ([]bind.ObjectIdentity, error) {
	n := &identities{state: s, path: path, known: map[catalogEntry]bind.ObjectIdentity{}}
	if s.asked != nil {
		n.oids = valueset.Of(s.asked.OIDs...)
	}
	constraints, defaults := n.read("pg_constraint", "oid conname conrelid contypid"), n.read("pg_attrdef", "oid adrelid adnum")
	rules, policies := n.read("pg_rewrite", "oid rulename ev_class"), n.read("pg_policy", "oid polname polrelid")
	functions := n.functions()
	if n.oids != nil {
		for _, row := range slices.Concat(constraints, defaults, rules, policies, functions) {
			for _, oid := range row.numbers {
				n.oids.Add(oid)
			}
		}
	}
	for _, k := range objectKinds {
		n.add(catalogEntry{class: k[0]}, bind.ObjectIdentity{Type: k[1]})
	}
	n.addGlobals()
	n.addRelations()
	n.addTypes()
	n.addFunctions(functions)
	n.addConstraints(constraints)
	for _, row := range defaults {
		column := n.known[catalogEntry{"pg_class", row.numbers[0], int(row.numbers[1])}]
		n.add(catalogEntry{"pg_attrdef", row.oid, 0},
			bind.ObjectIdentity{Type: "default value", Identity: "for " + column.Identity, Description: "default value for " + column.Description})
	}
	for _, row := range rules {
		n.add(catalogEntry{"pg_rewrite", row.oid, 0}, n.partOfRelation("rule", row))
	}
	for _, row := range policies {
		n.add(catalogEntry{"pg_policy", row.oid, 0}, n.partOfRelation("policy", row))
	}
	return n.list, n.err
}

func (n *identities) add(at catalogEntry, id bind.ObjectIdentity) {
	id.Class, id.OID, id.Column = n.state.classOID(at.class), at.oid, int64(at.column)
	if at.class == "pg_roles" {
		id.Class = authIDOID
	}
	n.list, n.known[at] = append(n.list, id), id
}

// identityRow has the first column of a system table's row, and the others by their types.
type identityRow struct {
	oid     int64
	texts   []string
	numbers []int64
}

// read returns the rows of a table of pg_catalog whose first column is among the OIDs. It skips the tables and columns
// that the session's protocol lacks.
func (n *identities) read(table, columns string) (list []identityRow) {
	t, ok := LookupFor(n.state.PostgreSQL, ImplicitSchema, table)
	if !ok || n.err != nil {
		return nil
	}
	var ordinals []int
	for name := range strings.FieldsSeq(columns) {
		if at := t.Column(name); at >= 0 {
			ordinals = append(ordinals, at)
		}
	}
	var scan *Scan
	scan, n.err = NewScan(t, &n.state)
	if n.err != nil {
		return nil
	}
	scan.Restrict(ordinals[0], n.oids)
	var batch *columnar.Batch
	batch, n.err = scan.Read(ordinals)
	if n.err != nil {
		return nil
	}
	for i := range batch.Len {
		var row identityRow
		for at, values := range batch.Cols {
			switch t.Columns[ordinals[at]].Type.ID() {
			case arrow.INT16:
				row.numbers = append(row.numbers, int64(columnar.Values[int16](values)[i]))
			case arrow.INT32:
				row.numbers = append(row.numbers, int64(columnar.Values[int32](values)[i]))
			case arrow.INT64:
				row.numbers = append(row.numbers, columnar.Values[int64](values)[i])
			default:
				row.texts = append(row.texts, string(values.BytesAt(i)))
			}
		}
		row.oid, row.numbers = row.numbers[0], row.numbers[1:]
		if n.oids.HasNumber(row.oid) {
			list = append(list, row)
		}
	}
	return list
}

// named returns the qualified names of some relations or types. The descriptions are their names on the search path.
func (n *identities) named(class objectfn.Class, rows []identityRow) map[int64]bind.ObjectIdentity {
	keys, names := new(objectfn.Keys), map[int64]bind.ObjectIdentity{}
	for _, row := range rows {
		keys.OIDs = append(keys.OIDs, row.oid)
	}
	d, err := Directory(About(n.state, keys), class, n.path)
	n.err = cmp.Or(n.err, err)
	for _, o := range d.Objects {
		schema, name := sqllex.QuoteIfNeeded(o.Names[0][0]), sqllex.QuoteIfNeeded(o.Names[0][1])
		names[o.OID] = bind.ObjectIdentity{Schema: schema, Name: name, Identity: schema + "." + name, Description: o.Value}
	}
	return names
}

func (n *identities) addGlobals() {
	for _, k := range globalKinds {
		n.add(catalogEntry{class: k.table}, bind.ObjectIdentity{Type: k.kind})
		for _, row := range n.read(k.table, "oid "+k.column) {
			name := sqllex.QuoteIfNeeded(row.texts[0])
			n.add(catalogEntry{k.table, row.oid, 0}, bind.ObjectIdentity{Type: k.kind, Name: name, Identity: name, Description: k.kind + " " + row.texts[0]})
		}
	}
}

func (n *identities) addRelations() {
	rows := n.read("pg_class", "oid relkind")
	names := n.named(objectfn.Relation, rows)
	for _, row := range rows {
		id, kind := names[row.oid], relationKinds[row.texts[0]]
		id.Type, id.Description = kind, kind+" "+id.Description
		n.add(catalogEntry{"pg_class", row.oid, 0}, id)
	}
	for _, row := range n.read("pg_attribute", "attrelid attnum attname") {
		id, name := n.known[catalogEntry{"pg_class", row.oid, 0}], row.texts[0]
		id.Type, id.Identity, id.Description = id.Type+" column", id.Identity+"."+sqllex.QuoteIfNeeded(name), "column "+name+" of "+id.Description
		n.add(catalogEntry{"pg_class", row.oid, int(row.numbers[0])}, id)
	}
}

func (n *identities) addTypes() {
	rows := n.read("pg_type", "oid typname")
	names := n.named(objectfn.Type, rows)
	for _, row := range rows {
		id, item := names[row.oid], row.texts[0]
		shown, array := strings.CutSuffix(id.Description, "[]")
		if array {
			item = strings.TrimPrefix(item, "_")
			id.Identity = id.Schema + "." + sqllex.QuoteIfNeeded(item) + "[]"
		}
		if standardTypeName(row.oid) != "" && shown != sqllex.QuoteIfNeeded(item) { // The grammar has a name for the type.
			id.Identity = id.Description
		}
		id.Type, id.Description = "type", "type "+id.Description
		n.add(catalogEntry{"pg_type", row.oid, 0}, id)
	}
}

// functions returns the schema, the name and the parameter types of each function among the OIDs.
func (n *identities) functions() (list []identityRow) {
	for _, o := range n.state.functions() {
		if oid := n.state.FunctionOID(o); n.oids.HasNumber(oid) {
			row := identityRow{oid: oid, texts: []string{o.Schema, o.Name}}
			for _, p := range o.Function.Params {
				row.numbers = append(row.numbers, n.state.typeOf(&p).oid)
			}
			list = append(list, row)
		}
	}
	for i, f := range builtInFunctions() {
		if oid := firstBuiltInFunction + int64(i); n.state.PostgreSQL && n.oids.HasNumber(oid) {
			list = append(list, identityRow{oid, []string{ImplicitSchema, f.Name}, f.params})
		}
	}
	return list
}

func (n *identities) addFunctions(rows []identityRow) {
	for _, row := range rows {
		var qualified, shown []string
		for _, oid := range row.numbers {
			param := n.known[catalogEntry{"pg_type", oid, 0}]
			qualified, shown = append(qualified, param.Identity), append(shown, strings.TrimPrefix(param.Description, "type "))
		}
		schema, name := sqllex.QuoteIfNeeded(row.texts[0]), sqllex.QuoteIfNeeded(row.texts[1])
		id := bind.ObjectIdentity{Type: "function", Schema: schema, Identity: schema + "." + name + "(" + strings.Join(qualified, ",") + ")"}
		if !slices.Contains(n.path, row.texts[0]) {
			name = schema + "." + name
		}
		id.Description = "function " + name + "(" + strings.Join(shown, ",") + ")"
		n.add(catalogEntry{"pg_proc", row.oid, 0}, id)
	}
}

func (n *identities) addConstraints(rows []identityRow) {
	for _, row := range rows {
		var id bind.ObjectIdentity
		if table := row.numbers[0]; table != 0 {
			id = n.partOfRelation("constraint", row)
			id.Type, id.Schema = "table constraint", n.known[catalogEntry{"pg_class", table, 0}].Schema
		} else if len(row.numbers) > 1 {
			domain, name := n.known[catalogEntry{"pg_type", row.numbers[1], 0}], row.texts[0]
			id = bind.ObjectIdentity{Type: "domain constraint", Schema: domain.Schema,
				Identity: sqllex.QuoteIfNeeded(name) + " on " + domain.Identity, Description: "constraint " + name}
		}
		n.add(catalogEntry{"pg_constraint", row.oid, 0}, id)
	}
}

// partOfRelation takes a row with the name of a part and the OID of its relation.
func (n *identities) partOfRelation(kind string, row identityRow) bind.ObjectIdentity {
	of, name := n.known[catalogEntry{"pg_class", row.numbers[0], 0}], row.texts[0]
	return bind.ObjectIdentity{Type: kind, Identity: sqllex.QuoteIfNeeded(name) + " on " + of.Identity, Description: kind + " " + name + " on " + of.Description}
}
