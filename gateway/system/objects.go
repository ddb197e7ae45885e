package system

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/valueset"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/sql/bind"
)

// relations are the selected tables, views and system tables.
func (s *State) relations() []*catalog.Table {
	return slices.Concat(selected(s).tables, selected(s).views, selected(s).system)
}

// sqlType describes a type in the terms of the SQL standard and of PostgreSQL.
type sqlType struct {
	name     string // the standard's name, as in information_schema
	udt      string // PostgreSQL's name
	schema   string // of an enum type
	oid      int64
	item     int64  // the identifier of an array's elements
	length   int64  // typlen: the size of a value in bytes, or -1 if it varies
	category string // typcategory
	bits     int64  // the precision of an integer or a float
	digits   int64  // the precision of fractional seconds
	timed    bool
}

// typeNames has the types of pg_type, by Arrow type.
var typeNames = map[arrow.Type]sqlType{
	arrow.BOOL:                    {name: "boolean", udt: "bool", oid: 16, length: 1, category: "B"},
	arrow.BINARY:                  {name: "bytea", udt: "bytea", oid: 17, length: -1, category: "U"},
	arrow.INT64:                   {name: "bigint", udt: "int8", oid: 20, length: 8, category: "N", bits: 64},
	arrow.INT16:                   {name: "smallint", udt: "int2", oid: 21, length: 2, category: "N", bits: 16},
	arrow.INT32:                   {name: "integer", udt: "int4", oid: 23, length: 4, category: "N", bits: 32},
	arrow.STRING:                  {name: "text", udt: "text", oid: 25, length: -1, category: "S"},
	arrow.FLOAT32:                 {name: "real", udt: "float4", oid: 700, length: 4, category: "N", bits: 24},
	arrow.FLOAT64:                 {name: "double precision", udt: "float8", oid: 701, length: 8, category: "N", bits: 53},
	arrow.DATE32:                  {name: "date", udt: "date", oid: 1082, length: 4, category: "D", timed: true},
	arrow.TIME64:                  {name: "time without time zone", udt: "time", oid: 1083, length: 8, category: "D", timed: true, digits: 6},
	arrow.INTERVAL_MONTH_DAY_NANO: {name: "interval", udt: "interval", oid: 1186, length: 16, category: "T", timed: true, digits: 9},
	arrow.DECIMAL128:              {name: "numeric", udt: "numeric", oid: 1700, length: -1, category: "N"},
	arrow.FIXED_SIZE_BINARY:       {name: "uuid", udt: "uuid", oid: 2950, length: 16, category: "U"},
}

var (
	varcharType     = sqlType{name: "character varying", udt: "varchar", oid: 1043, length: -1, category: "S"}
	jsonType        = sqlType{name: "json", udt: "json", oid: 114, length: -1, category: "U"}
	jsonbType       = sqlType{name: "jsonb", udt: "jsonb", oid: 3802, length: -1, category: "U"}
	inetType        = sqlType{name: "inet", udt: "inet", oid: 869, length: -1, category: "I"}
	cidrType        = sqlType{name: "cidr", udt: "cidr", oid: 650, length: -1, category: "I"}
	timeTZType      = sqlType{name: "time with time zone", udt: "timetz", oid: 1266, length: 12, category: "D", timed: true, digits: 6}
	timestampType   = sqlType{name: "timestamp without time zone", udt: "timestamp", oid: 1114, length: 8, category: "D", timed: true}
	timestampTZType = sqlType{name: "timestamp with time zone", udt: "timestamptz", oid: 1184, length: 8, category: "D", timed: true}
	recordType      = sqlType{name: "record", udt: "record", oid: 2249, length: -1, category: "P"}
)

// typeOf returns the type of a column. A list or struct keeps Skein's name, which is more specific than PostgreSQL's
// array and record types.
func (s *State) typeOf(c *catalog.Column) sqlType {
	c = s.shownColumn(c)
	if t, array, ok := pgtypes.Of(c.Type); ok && s.PostgreSQL && !array && c.TextKind() == "" {
		return builtInType(t)
	}
	if c.Declared.OID && c.Type.ID() == arrow.INT64 && s.PostgreSQL {
		t, _ := pgtypes.Named("oid")
		return builtInType(t)
	}
	switch t := c.Type.(type) {
	case *arrow.TimestampType:
		out := timestampType
		if t.TimeZone != "" {
			out = timestampTZType
		}
		out.digits = 3 * int64(t.Unit)
		return out
	case *coltype.EnumType:
		return s.enumType(t)
	case *coltype.NumericType:
		return typeNames[arrow.DECIMAL128]
	case *coltype.PackedType:
		switch c.Type {
		case coltype.TimeTZ:
			return timeTZType
		case coltype.CIDR:
			return cidrType
		}
		return inetType
	case *coltype.JSONType:
		if c.Type == catalog.JSONB {
			return jsonbType
		}
		return jsonType
	case *arrow.StringType:
		if character, ok := s.characterType(c); ok {
			return character
		}
	}
	if t, ok := typeNames[c.Type.ID()]; ok {
		return t
	}
	out := recordType
	if item := itemOf(c); item != c {
		out = s.arrayOf(s.typeOf(item))
	}
	if s.PostgreSQL && out.item != 0 {
		out.name = "ARRAY"
		return out
	}
	out.name = catalog.TypeName(c.Type)
	out.udt = out.name
	return out
}

// shownColumn returns a column with the type in which the session receives its values.
func (s *State) shownColumn(c *catalog.Column) *catalog.Column {
	if s.PostgreSQL || !coltype.HasNumeric(c.Type) {
		return c
	}
	fixed := *c
	fixed.Type = coltype.FixedType(c.Type)
	return &fixed
}

// itemOf describes the innermost elements of a list column. It returns any other column unchanged.
func itemOf(c *catalog.Column) *catalog.Column {
	if list, ok := c.Type.(*arrow.ListType); ok {
		return itemOf(&catalog.Column{Type: list.Elem(), MaxLength: c.MaxLength, Declared: c.Declared})
	}
	return c
}

// arrayOf is the type of the arrays of a type, of any number of dimensions.
func (s *State) arrayOf(item sqlType) sqlType {
	return sqlType{udt: "_" + item.udt, schema: item.schema, oid: s.arrayOID(item), item: item.oid, length: -1, category: "A"}
}

// allTypes are the types of pg_type, by identifier.
func (s *State) allTypes() []sqlType {
	out := []sqlType{varcharType, jsonType, jsonbType, inetType, cidrType, timeTZType, timestampType, timestampTZType, recordType}
	for _, t := range typeNames {
		out = append(out, t)
	}
	for _, t := range out {
		out = append(out, s.arrayOf(t))
	}
	slices.SortFunc(out, func(a, b sqlType) int { return int(a.oid - b.oid) })
	return out
}

// VisibleRelations lists the relations and indexes that a name without a schema finds. path has
// the schemas in lookup order.
func VisibleRelations(s State, path []string) (oids []int64) {
	s.hideTemporary()
	s.only.system = true
	if s.asked != nil { // A namesake earlier in the path hides a relation.
		names := new(valueset.Set)
		for _, o := range indexOf(&s).search(s.only.selectors) {
			for _, k := range o.keys {
				if k.kind == byName {
					names.Add(k.text)
				}
			}
		}
		selectNamed(&s, valueset.Of(path...), names)
	}
	relations := s.relations()
	for _, q := range selected(&s).sequences {
		relations = append(relations, SequenceTable(q))
	}
	found := map[string]string{} // the first schema that has each name
	for _, schema := range path {
		add := func(name string, oid int64) {
			found[name] = cmp.Or(found[name], schema)
			if found[name] == schema {
				oids = append(oids, oid)
			}
		}
		for _, t := range relations {
			if t.Schema != schema {
				continue
			}
			add(t.Name, s.RelationOID(t))
			for _, x := range s.indexesOf(t) {
				add("\x00"+x.Name, x.oid) // indexes have a name space of their own
			}
		}
	}
	return oids
}

// noTypeModifier is the modifier of a type without parameters.
const noTypeModifier = -1

// typeModifier is atttypmod: a type's parameters in PostgreSQL's encoding.
func (s *State) typeModifier(c *catalog.Column) int64 {
	c = s.shownColumn(c)
	if modifier, declared := bind.TypeModifier(c); declared && (s.PostgreSQL || coltype.IsTimeOfDay(itemOf(c).Type) && modifier < 6) {
		return int64(modifier)
	}
	switch t := itemOf(c).Type.(type) {
	case *arrow.Decimal128Type:
		if s.PostgreSQL && t.Precision == catalog.MaxDecimalPrecision && t.Scale == scalar.UnboundedScale {
			return noTypeModifier
		}
		return int64(t.Precision)<<16 | int64(t.Scale) + 4
	case *arrow.TimestampType:
		if s.PostgreSQL && t.Unit == arrow.Microsecond {
			return noTypeModifier
		}
		return 3 * int64(t.Unit)
	}
	if c.MaxLength > 0 {
		return int64(c.MaxLength) + 4
	}
	return noTypeModifier
}

// yesNo is a truth value as information_schema has it.
func yesNo(b bool) string {
	if b {
		return "YES"
	}
	return "NO"
}

// columnNumbers are column ordinals from 1. An expression has 0.
func columnNumbers(columns []int) []int64 {
	out := make([]int64, len(columns))
	for i, c := range columns {
		out[i] = int64(c + 1)
	}
	return out
}
