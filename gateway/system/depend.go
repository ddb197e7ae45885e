package system

import (
	"cmp"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/types/coltype"
	"skein/sql/bind"
)

// The values of deptype. They differ in what happens when the referenced object is dropped.
const (
	normalDependency    = "n" // The drop needs CASCADE.
	autoDependency      = "a" // The dependent object is dropped too.
	internalDependency  = "i" // The same, and the dependent object cannot be dropped alone.
	extensionDependency = "e"
)

// ownExtensionOID identifies the extension whose members are the schema skein and its tables. pg_dump
// leaves out the members of an extension, and an extension with an identifier this low.
const ownExtensionOID = ownSchemaOID

// catalogEntry is an object, or one of its columns, as pg_depend names it.
type catalogEntry struct {
	class  string
	oid    int64
	column int // from 1
}

// dependencies collects the rows of pg_depend, by which pg_dump orders its statements.
type dependencies struct {
	*State
	rows *rows
	seen map[[2]catalogEntry]bool
	keys map[catalog.TableID][]*catalog.Table // the results of bind.KeysOfView
}

// fillDependencies fills pg_depend. A Flight session sees only the dependencies of sequences on the columns that own
// them.
func fillDependencies(s *State, r *rows) {
	d := dependencies{s, r, map[[2]catalogEntry]bool{}, map[catalog.TableID][]*catalog.Table{}}
	for _, q := range selected(s).sequences {
		if t := s.relationOf(q.OwnerTable); t != nil {
			at, kind := t.ColumnByID(q.OwnerColumn), autoDependency
			if t.Columns[at].Identity != "" {
				kind = internalDependency
			}
			d.add(catalogEntry{"pg_class", s.sequenceOID(q), 0}, kind, d.columns(t, at)...)
		}
	}
	if !s.PostgreSQL {
		return
	}
	d.add(catalogEntry{"pg_language", plpgsqlLanguageOID, 0}, extensionDependency, catalogEntry{"pg_extension", preinstalledExtensionOID, 0})
	own := catalogEntry{"pg_extension", ownExtensionOID, 0}
	d.add(d.schema(Schema), extensionDependency, own)
	for _, t := range selected(s).system {
		if t.Schema == Schema {
			d.add(d.relation(t), extensionDependency, own)
		}
	}
	for _, q := range selected(s).sequences {
		d.add(catalogEntry{"pg_class", s.sequenceOID(q), 0}, normalDependency, d.schema(q.Schema))
	}
	for _, t := range slices.Concat(selected(s).tables, selected(s).views) {
		d.add(d.relation(t), normalDependency, d.schema(t.Schema))
		d.add(catalogEntry{"pg_type", s.rowTypeOID(t), 0}, internalDependency, d.relation(t))
		d.ofColumns(t)
		d.ofConstraints(t)
		d.ofPolicies(t)
		if t.View != nil {
			d.ofView(t)
		}
	}
	for _, o := range s.Meta.Objects {
		if s.ofOtherSession(o) {
			continue
		}
		d.add(d.object(o), normalDependency, d.schema(o.Schema))
		if name := o.ExtensionName(); name != "" {
			x := catalogEntry{"pg_extension", extensionOID(name), 0}
			d.add(d.object(o), extensionDependency, x)
			d.add(x, normalDependency, d.schema(o.Schema))
		}
		if f := o.Function; f != nil {
			d.ofQuery(d.object(o), &f.Body)
			d.ofMacro(o)
			for _, p := range slices.Concat(f.Params, f.Results) {
				d.ofType(d.object(o), &p)
			}
		} else if o.Domain != nil {
			d.ofDomain(o)
		} else {
			d.add(catalogEntry{"pg_type", s.arrayOID(s.enumType(o.EnumType())), 0}, internalDependency, d.object(o))
		}
	}
}

func (d dependencies) add(dependent catalogEntry, kind string, needed ...catalogEntry) {
	for _, on := range needed {
		if pair := [2]catalogEntry{dependent, on}; !d.seen[pair] {
			d.seen[pair] = true
			d.rows.row().set("classid", d.classOID(dependent.class)).set("objid", dependent.oid).set("objsubid", dependent.column).
				set("refclassid", d.classOID(on.class)).set("refobjid", on.oid).set("refobjsubid", on.column).set("deptype", kind)
		}
	}
}

func (d dependencies) schema(name string) catalogEntry {
	return catalogEntry{"pg_namespace", d.SchemaOID(name), 0}
}

func (d dependencies) relation(t *catalog.Table) catalogEntry {
	return catalogEntry{"pg_class", d.RelationOID(t), 0}
}

func (d dependencies) rule(view *catalog.Table) catalogEntry {
	return catalogEntry{"pg_rewrite", d.ruleOID(view), 0}
}

func (d dependencies) object(o *catalog.Object) catalogEntry {
	if o.Function != nil {
		return catalogEntry{"pg_proc", d.objectOID(o.ID), 0}
	}
	return catalogEntry{"pg_type", d.objectOID(o.ID), 0}
}

// columns returns the entries of some columns, or that of the relation if there are none.
func (d dependencies) columns(t *catalog.Table, ordinals ...int) (list []catalogEntry) {
	for _, at := range ordinals {
		list = append(list, catalogEntry{"pg_class", d.RelationOID(t), at + 1})
	}
	if list == nil {
		return []catalogEntry{d.relation(t)}
	}
	return list
}

func (d dependencies) ofType(dependent catalogEntry, c *catalog.Column) {
	if c.Domain != nil {
		d.add(dependent, normalDependency, d.object(c.Domain))
		return
	}
	for _, e := range coltype.Enums(c.Type) {
		d.add(dependent, normalDependency, catalogEntry{"pg_type", d.objectOID(catalog.ObjectID(e.Object)), 0})
	}
}

func (d dependencies) ofColumns(t *catalog.Table) {
	for i := range t.Columns {
		c, column := &t.Columns[i], d.columns(t, i)[0]
		if d.ofType(column, c); c.DeclaredDefault() == "" && c.Generated == "" {
			continue
		}
		value, kind := catalogEntry{"pg_attrdef", d.defaultOID(t, i), 0}, autoDependency
		if c.Generated != "" {
			kind = internalDependency
		}
		d.add(value, kind, column)
		for _, o := range c.Calls.All() {
			d.add(value, normalDependency, catalogEntry{"pg_proc", d.FunctionOID(o), 0})
		}
		for _, name := range bind.DefaultSequences(c) {
			if q := d.Meta.SequenceNamed(name[0], name[1]); q != nil && !d.hidden.sequence(q) {
				d.add(value, normalDependency, catalogEntry{"pg_class", d.sequenceOID(q), 0})
			}
		}
	}
}

func (d dependencies) ofConstraints(t *catalog.Table) {
	for _, x := range d.indexesOf(t) {
		owner, ordinals := catalogEntry{"pg_class", x.oid, 0}, x.ordinals
		if x.Constraint {
			owner = catalogEntry{"pg_constraint", x.constraintOID, 0}
			d.add(catalogEntry{"pg_class", x.oid, 0}, internalDependency, owner)
		} else {
			ordinals = t.Ordinals(x.Columns)
		}
		d.add(owner, autoDependency, d.columns(t, slices.Concat(ordinals, t.Ordinals(x.Options.Include))...)...)
	}
	for i, check := range t.Checks {
		d.add(catalogEntry{"pg_constraint", d.checkOID(t, i), 0}, autoDependency, d.columns(t, t.Ordinals(check.Columns)...)...)
	}
	for _, k := range d.foreignKeysOf(t) {
		key := catalogEntry{"pg_constraint", k.oid, 0}
		d.add(key, autoDependency, d.columns(t, k.ChildOrdinals()...)...)
		d.add(key, normalDependency, append(d.columns(k.Parent, k.ParentOrdinals()...), catalogEntry{"pg_class", k.parentKey.oid, 0})...)
	}
}

// ofQuery adds what the query of a view or a function names.
func (d dependencies) ofQuery(dependent catalogEntry, query *catalog.View) {
	for _, source := range query.Sources {
		t := d.relationOf(source.Table)
		if t == nil {
			continue // a system table
		}
		var used []int
		for _, c := range source.Columns {
			if c.Used() {
				used = append(used, c.Ordinal(t))
			}
		}
		d.add(dependent, normalDependency, d.columns(t, used...)...)
	}
	for _, use := range query.Objects {
		if o := d.Meta.Object(use.ID); o != nil {
			d.add(dependent, normalDependency, d.object(o))
		}
	}
}

// ofMacro adds what the names in the body of a macro mean now. A dump must create those before a view that calls the macro.
func (d dependencies) ofMacro(o *catalog.Object) {
	if !o.IsMacro() {
		return
	}
	relations, objects := MacroTargets(d.Meta, o)
	for _, t := range relations {
		if !d.hidden.relation(t) && !callsObject(d.Meta, t, o.ID) {
			d.add(d.object(o), normalDependency, d.relation(t))
		}
	}
	for _, other := range objects {
		d.add(d.object(o), normalDependency, d.object(other))
	}
}

// ofTableArguments adds the relations that a view's macros may read by the names in strings, as with query_table.
func (d dependencies) ofTableArguments(v *catalog.Table) {
	var names []string
	takesNames := false
	var macros []*catalog.Object
	for _, use := range v.View.Objects {
		macros = append(macros, d.Meta.Object(use.ID))
	}
	for i := 0; i < len(macros); i++ {
		if o := macros[i]; o.IsMacro() && !slices.Contains(macros[:i], o) {
			_, called := MacroTargets(d.Meta, o)
			macros, names = append(macros, called...), append(names, bind.NamesInStrings(o.Function.Body.Query)...)
			takesNames = takesNames || strings.Contains(strings.ToLower(o.Function.Body.Query), "query_table")
		}
	}
	if !takesNames {
		return
	}
	names = append(names, bind.NamesInStrings(v.View.Query)...)
	for _, t := range slices.Concat(d.Meta.Tables, d.Meta.Views) {
		if !slices.Contains(names, t.Name) || t.ID == v.ID || d.hidden.relation(t) || t.Temporary != nil {
			continue
		}
		if !metastore.Reads(d.Meta, t, v.ID) {
			d.add(d.rule(v), normalDependency, d.relation(t))
		}
	}
}

// MacroTargets returns the relations and the other objects that the names in the body of a macro may mean beneath a view.
func MacroTargets(meta *metastore.MetaSnapshot, o *catalog.Object) (relations []*catalog.Table, objects []*catalog.Object) {
	path := o.Function.SearchPath
	if path == nil {
		path = []string{catalog.DefaultSchema}
	}
	if o.Temporary != nil {
		path = append([]string{o.Schema}, path...)
	}
	for _, name := range bind.MacroNames(o.Function) {
		schemas := path
		if name[0] != "" {
			schemas = name[:1]
		}
		for _, schema := range schemas {
			table, _ := meta.TableNamed(schema, name[1])
			view, _ := meta.ViewNamed(schema, name[1])
			if t := cmp.Or(table, view); t != nil {
				relations = append(relations, t)
			}
			if name[1] != o.Name {
				objects = append(objects, metastore.ObjectsNamed(meta, schema, name[1])...)
			}
		}
	}
	return relations, objects
}

// callsObject reports whether a relation is a view that calls a function, directly or through other views. A name in that
// function cannot mean the view.
func callsObject(meta *metastore.MetaSnapshot, t *catalog.Table, id catalog.ObjectID) bool {
	seen := map[catalog.TableID]bool{}
	for queue := []*catalog.Table{t}; len(queue) > 0; queue = queue[1:] {
		v := queue[0]
		if v == nil || v.View == nil || seen[v.ID] {
			continue
		}
		seen[v.ID] = true
		if slices.Contains(v.View.Uses(nil), id) {
			return true
		}
		for _, source := range v.View.Sources {
			queue = append(queue, meta.Relation(source.Table))
		}
	}
	return false
}

// ofView adds the dependencies of a view's rule. If a view's GROUP BY relies on a primary key, pg_dump first writes a
// placeholder view. A materialized view must not take its column types from that placeholder, so it depends on the
// view's rule.
func (d dependencies) ofView(v *catalog.Table) {
	d.add(d.rule(v), internalDependency, d.relation(v))
	d.ofQuery(d.rule(v), v.View)
	d.ofTableArguments(v)
	for _, t := range d.keysOf(v) {
		d.add(d.rule(v), normalDependency, catalogEntry{"pg_constraint", d.indexesOf(t)[0].constraintOID, 0})
	}
	beneath := []*catalog.Table{v}
	for i := 0; v.View.Materialized && i < len(beneath); i++ {
		for _, source := range beneath[i].View.Sources {
			if t := d.relationOf(source.Table); t != nil && t.Kind() == catalog.KindView && !slices.Contains(beneath, t) {
				if beneath = append(beneath, t); d.keysOf(t) != nil {
					d.add(d.rule(v), normalDependency, d.rule(t))
				}
			}
		}
	}
}

func (d dependencies) keysOf(v *catalog.Table) []*catalog.Table {
	keys, known := d.keys[v.ID]
	if !known {
		keys = bind.KeysOfView(v, bind.StoredCatalog{Relation: d.relationOf, Object: d.Meta.Object, System: Lookup})
		d.keys[v.ID] = keys
	}
	return keys
}
