package system

import (
	"hash/fnv"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/metastore"
	"skein/internal/types/coltype"
	"skein/sql/bind"
)

// A PostgreSQL session gets definitions in PostgreSQL's form, from which pg_dump writes its script.
// Whatever a table has must therefore appear in some column that pg_dump copies.

func postgresText(s *State) bind.PostgreSQLText { return pathPrinter(s).PostgreSQL() }

// skeinText writes definitions as SHOW CREATE does.
func skeinText(s *State) bind.Printer {
	p := pathPrinter(s)
	if s.Path == nil {
		p.FindsRelation, p.FindsObject = nil, nil
	}
	return p
}

// textPrinter has the methods that both forms have.
type textPrinter interface {
	Default(*catalog.Column) string
	Generated(*catalog.Table, *catalog.Column) string
	Condition(*catalog.Table, catalog.Check) string
	Index(*catalog.Table, catalog.Index) catalog.Index
	ViewQuery(*catalog.Table) string
	Function(*catalog.Object) bind.FunctionText
}

// textOf returns the printer of the session's form.
func textOf(s *State) textPrinter {
	if s.PostgreSQL {
		return postgresText(s)
	}
	return skeinText(s)
}

func pathPrinter(s *State) bind.Printer {
	return bind.Printer{
		Catalog: bind.StoredCatalog{Relation: s.relationOf, Object: s.Meta.Object, System: Lookup, Version: s.Meta.Compatibility.Active}, Reader: s.Reader,
		FindsRelation: func(schema, name string) bool { return findsRelation(s, schema, name) },
		FindsObject:   func(o *catalog.Object) bool { return findsObject(s, o) },
	}
}

// findsRelation reports whether an unqualified name is certain to resolve to the table, view or sequence in a schema.
func findsRelation(s *State, schema, name string) bool {
	for _, earlier := range s.Path[:max(slices.Index(s.Path, schema), 0)] {
		if earlier == Schema || layouts().postgres[tableName{earlier, name}] != nil || earlier != ImplicitSchema && hasRelation(s, earlier, name) {
			return false
		}
	}
	return slices.Contains(s.Path, schema)
}

func hasRelation(s *State, schema, name string) bool {
	t, table := s.Meta.TableNamed(schema, name)
	v, view := s.Meta.ViewNamed(schema, name)
	q := s.Meta.SequenceNamed(schema, name)
	return table && !s.hidden.relation(t) || view && !s.hidden.relation(v) || q != nil && !s.hidden.sequence(q)
}

// findsObject reports whether the unqualified name of a function or a type resolves to it.
func findsObject(s *State, o *catalog.Object) bool {
	at := slices.Index(s.Path, o.Schema)
	return at >= 0 && !slices.ContainsFunc(s.Meta.Objects, func(other *catalog.Object) bool {
		return other.SameSignature(o) && slices.Contains(s.Path[:at], other.Schema)
	})
}

// HiddenFunctions lists the functions that a name without a schema does not find.
func HiddenFunctions(s State) (oids []int64) {
	for _, o := range s.functions() {
		if !findsObject(&s, o) {
			oids = append(oids, s.FunctionOID(o))
		}
	}
	return oids
}

// RuleDefinitions lists the statement of each view's rule.
func RuleDefinitions(s State) (list []bind.ObjectText) {
	s.hideTemporary()
	for _, v := range s.relations() {
		if v.View != nil && s.PostgreSQL {
			rule := `CREATE RULE "_RETURN" AS ON SELECT TO ` + postgresText(&s).RelationName(v.Schema, v.Name) + " DO INSTEAD " + s.viewQuery(v)
			list = append(list, bind.ObjectText{OID: s.ruleOID(v), Text: rule})
		}
	}
	return list
}

// defaultOf is the default of a column or a parameter, or "".
func defaultOf(s *State, c *catalog.Column) string {
	if c.DeclaredDefault() == "" && c.WrittenDefault == "" {
		return ""
	}
	return textOf(s).Default(c)
}

// valueOf is adbin: the default or the expression of a column, or "".
func valueOf(s *State, t *catalog.Table, c *catalog.Column) string {
	if c.Generated != "" {
		return textOf(s).Generated(t, c)
	}
	return defaultOf(s, c)
}

// storageOptions is reloptions, or nil.
func storageOptions(s *State, t *catalog.Table) any {
	options := bind.ViewOptions(t)
	if !t.System && t.Kind() != catalog.KindView {
		options = postgresText(s).Options(t, defaultReplicas(s), bind.DefaultBuckets)
	}
	var list []string
	for _, o := range options {
		list = append(list, o.Name+"="+o.Value)
	}
	if list == nil {
		return nil
	}
	return list
}

// defaultReplicas returns the replication factor of a new table that specifies none.
func defaultReplicas(s *State) int {
	const usual = 3
	if active := slices.DeleteFunc(s.Meta.InUse(), func(n metastore.NodeInfo) bool { return n.Status() != metastore.NodeActive }); len(active) < usual {
		return 1
	}
	return usual
}

// columnModifier is typeModifier for a column of t. A table's column is shown as plain NUMERIC only if that declaration
// yields the same precision and scale, because the dumped rows must fit the table that the dump creates.
func (s *State) columnModifier(t *catalog.Table, c *catalog.Column) int64 {
	if t.View == nil && c.Declared.Plain {
		return s.typeModifier(&catalog.Column{Type: c.Type})
	}
	return s.typeModifier(c)
}

// declaredModifier is columnModifier with the parameters that PostgreSQL's types lack.
func declaredModifier(s *State, t *catalog.Table, c *catalog.Column) int64 {
	modifier := s.columnModifier(t, c)
	leaf, dims := coltype.Leaf(c.Type)
	switch decimal, _ := c.Type.(*arrow.Decimal128Type); {
	case leaf.ID() == arrow.STRUCT:
		modifier = structModifier(postgresText(s).TypeName(c.Type))
	case dims > 1:
		modifier = bind.ArrayModifier(modifier, dims)
	case t.Kind() == catalog.KindView && decimal != nil && decimal.Precision == catalog.MaxDecimalPrecision && !c.Declared.Precise: // such as a sum
		modifier = noTypeModifier
	}
	return modifier
}

// setDeclaration completes the row of a column in pg_attribute.
func setDeclaration(s *State, r *rows, t *catalog.Table, c *catalog.Column) {
	if c.Domain == nil {
		r.set("atttypmod", declaredModifier(s, t, c))
	}
	if c.ArrowType != "" && t.View == nil { // pg_dump adds no quotes.
		r.set("attoptions", []string{"arrow_type=" + sqllex.QuoteString(c.ArrowType)})
	}
}

// structModifier returns a type modifier that distinguishes struct types, which all share the OIDs of record and its
// array.
func structModifier(name string) int64 {
	h := fnv.New32a()
	h.Write([]byte(name)) // never fails
	return int64(h.Sum32() >> 1)
}

// StructTypes has the names of the columns' struct types, and of their arrays, by their modifiers.
func StructTypes(s State) map[int64]string {
	s.hideTemporary()
	s.only.restrict(&selector{keys: map[key]bool{{kind: byStruct}: true}})
	names, tables := map[int64]string{}, s.relations()
	for _, o := range domains(&s) {
		tables = append(tables, o.DomainTable())
	}
	for _, t := range tables {
		for _, c := range t.Columns {
			if hasStruct(c) {
				name := postgresText(&s).TypeName(c.Type)
				names[structModifier(name)] = name
			}
		}
	}
	return names
}
