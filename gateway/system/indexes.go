package system

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/sql/bind"
)

// index is a primary key or a secondary index, as the catalogs list it.
type index struct {
	catalog.Index
	oid      int64
	ordinals []int // -1 for an expression
	primary  bool
	included []int // the ordinals of INCLUDE; a Flight client would take them for a part of the key

	constraintOID int64 // if Constraint is set
}

// indexesOf lists a table's primary key, and then its secondary indexes.
func (s *State) indexesOf(t *catalog.Table) (list []index) {
	if len(t.PrimaryKey) > 0 {
		list = append(list, index{catalog.Index{Name: t.PrimaryKeyName(), Unique: true, Constraint: true, Comment: t.KeyComment}, s.keyOID(t), t.PrimaryKey, true, nil,
			keyConstraintOID(s, t, "", s.keyOID(t))})
	}
	for i, x := range t.Indexes {
		var key []int
		for _, element := range bind.IndexElements(t, x) {
			key = append(key, element.Ordinal)
		}
		listed := index{Index: x, oid: s.indexOID(t, i), ordinals: key}
		if x.Constraint {
			listed.constraintOID = keyConstraintOID(s, t, x.Name, listed.oid)
		}
		if s.PostgreSQL {
			listed.included = t.Ordinals(x.Options.Include)
		}
		list = append(list, listed)
	}
	return list
}

// keyConstraints lists a table's primary key and UNIQUE constraints.
func (s *State) keyConstraints(t *catalog.Table) (list []index) {
	for _, x := range s.indexesOf(t) {
		if x.Constraint {
			list = append(list, x)
		}
	}
	return list
}

// constraintType returns the name of a key constraint's kind, and PostgreSQL's code.
func (x index) constraintType() (name, code string) {
	if x.primary {
		return "PRIMARY KEY", "p"
	}
	return "UNIQUE", "u"
}

func fillIndex(s *State, r *rows) {
	for _, t := range selected(s).tables {
		for _, x := range s.indexesOf(t) {
			var expressions []string
			printed := x.Index
			if r.needs("indexprs") || r.needs("indpred") {
				printed = skeinText(s).Index(t, x.Index)
			}
			for i, element := range bind.IndexElements(t, printed) {
				if x.ordinals[i] < 0 {
					expressions = append(expressions, element.SQL)
				}
			}
			r.row().set("indexrelid", x.oid).set("indrelid", s.RelationOID(t)).set("indnatts", len(x.attributes())).set("indnkeyatts", len(x.ordinals)).
				set("indisunique", x.Unique).set("indisprimary", x.primary).set("indisvalid", !x.NotValid).set("indimmediate", !x.Deferral.Deferrable()).
				set("indkey", vector(columnNumbers(x.attributes()))).set("indoption", vector(x.keyFlags())).set("indexprs", unlessZero(strings.Join(expressions, ", ")))
			if x.Where != "" {
				r.set("indpred", "("+printed.Where+")")
			}
			if s.PostgreSQL {
				collations, classes := make([]int64, len(x.ordinals)), make([]int64, len(x.ordinals))
				for part := range x.ordinals {
					kind := s.typeOf(x.column(t, part))
					collations[part], classes[part] = collationOf(kind, x.column(t, part).Domain), operatorClassOf(kind, x.Options.Key(part).Class)
				}
				if x.Keyless() {
					classes = keylessClassOIDs(t, x)
				}
				r.set("indcollation", collations).set("indclass", classes)
			}
		}
	}
}

// attributes are the ordinals of the key, and then those of its included columns.
func (x index) attributes() []int {
	return slices.Concat(x.ordinals, x.included)
}

// keyFlags is indoption.
func (x index) keyFlags() []int64 {
	const descending, nullsFirst = 1, 2
	flags := make([]int64, len(x.ordinals))
	for part, k := range x.Options.Keys {
		if k.Descending {
			flags[part] |= descending
		}
		if k.NullsFirst {
			flags[part] |= nullsFirst
		}
	}
	return flags
}

func fillIndexes(s *State, r *rows) {
	for _, t := range selected(s).tables {
		for _, x := range s.indexesOf(t) {
			r.row().set("schemaname", t.Schema).set("tablename", t.Name).set("indexname", x.Name).set("indexdef", s.indexDefinition(t, x))
		}
	}
}

// indexDefinition is the statement that creates an index of t.
func (s *State) indexDefinition(t *catalog.Table, x index) string {
	x.Index = textOf(s).Index(t, x.Index)
	x.Options = withClassSchemas(s, x.Options)
	create := "CREATE INDEX "
	if x.Unique {
		create = "CREATE UNIQUE INDEX "
	}
	create += sqllex.QuoteIfNeeded(x.Name) + " ON " + sqllex.QuoteIfNeeded(t.Schema) + "." + sqllex.QuoteIfNeeded(t.Name) + " USING " + cmp.Or(x.Options.Method, "btree") + " "
	if x.Computed() {
		return create + bind.FormatIndexKey(t, x.Index)
	}
	elements := make([]string, len(x.ordinals))
	for part := range elements {
		elements[part] = x.element(t, part) + bind.FormatKeyOptions(x.Options.Key(part))
	}
	return create + "(" + strings.Join(elements, ", ") + ")" + bind.FormatIndexOptions(t, x.Options)
}

// column describes one of the attributes of an index of t.
func (x index) column(t *catalog.Table, part int) *catalog.Column {
	if at := x.attributes()[part]; at >= 0 {
		return &t.Columns[at]
	}
	c := &catalog.Column{Name: bind.IndexElements(t, x.Index)[part].Name, Type: catalog.Null}
	if bound, err := bind.BindIndex(context.Background(), t, x.Index); err == nil {
		c.Type = bound.Parts[part].Type()
	}
	return c
}

// element is the SQL of one of the attributes of an index of t.
func (x index) element(t *catalog.Table, part int) string {
	if at := x.attributes()[part]; at >= 0 {
		return sqllex.QuoteIfNeeded(t.Columns[at].Name)
	}
	return bind.IndexElements(t, x.Index)[part].SQL
}

// IndexDefinitions lists the statement of each index that the state's session sees, followed
// by its columns and expressions.
func IndexDefinitions(s State) (list []bind.ObjectText) {
	s.hideTemporary()
	for _, t := range selected(&s).tables {
		for _, x := range s.indexesOf(t) {
			list = append(list, bind.ObjectText{OID: x.oid, Text: s.indexDefinition(t, x)})
			x.Index = skeinText(&s).Index(t, x.Index)
			for i := range x.attributes() {
				list = append(list, bind.ObjectText{OID: x.oid, Column: int64(i + 1), Text: x.element(t, i)})
			}
		}
	}
	return list
}
