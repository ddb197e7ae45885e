// Package opclass lists PostgreSQL's operator classes for the index methods gin, gist and brin. All are built in, even
// those that PostgreSQL has in an extension.
package opclass

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
)

// The extensions that have operator classes. They need the gate compat.IndexMethods.
const (
	Trigrams = "pg_trgm"
	BtreeGIN = "btree_gin"
)

// IsExtension reports whether an extension is one of those.
func IsExtension(name string) bool { return name == Trigrams || name == BtreeGIN }

// TextSearch is the Class.Type for the results of to_tsvector, which only the definition of an index may name.
const TextSearch = "tsvector"

// Class is an operator class.
type Class struct {
	Method, Name string
	Type         string // its name in pg_type
	Default      bool
	Extension    string // "" for a class in pg_catalog
	Parameters   []string
}

// All has the classes. It must not be changed.
var All = func() []Class {
	all := []Class{
		{Method: catalog.GIN, Name: "array_ops", Type: "anyarray", Default: true},
		{Method: catalog.GIN, Name: "jsonb_ops", Type: "jsonb", Default: true},
		{Method: catalog.GIN, Name: "jsonb_path_ops", Type: "jsonb"},
		{Method: catalog.GIN, Name: "tsvector_ops", Type: TextSearch, Default: true},
		{Method: catalog.GIN, Name: "gin_trgm_ops", Type: "text", Extension: Trigrams},
		{Method: catalog.GIN, Name: "enum_ops", Type: "anyenum", Default: true, Extension: BtreeGIN},
		{Method: catalog.GiST, Name: "gist_trgm_ops", Type: "text", Extension: Trigrams, Parameters: []string{"siglen"}},
		{Method: catalog.GiST, Name: "tsvector_ops", Type: TextSearch, Default: true, Parameters: []string{"siglen"}},
		{Method: catalog.GiST, Name: "inet_ops", Type: "inet"},
		{Method: catalog.BRIN, Name: "inet_inclusion_ops", Type: "inet", Default: true},
		{Method: catalog.BRIN, Name: "inet_minmax_ops", Type: "inet"},
	}
	add := func(types string, c Class) {
		suffix := c.Name
		for c.Type = range strings.FieldsSeq(types) {
			c.Name = c.Type + suffix
			all = append(all, c)
		}
	}
	const measurable = "int2 int4 int8 float4 float8 numeric date time timetz timestamp timestamptz interval uuid "
	const ordered = measurable + "text bpchar bytea "
	add(ordered+"varchar bool inet cidr", Class{Method: catalog.GIN, Name: "_ops", Default: true, Extension: BtreeGIN})
	add(ordered, Class{Method: catalog.BRIN, Name: "_minmax_ops", Default: true})
	add(measurable+"inet", Class{Method: catalog.BRIN, Name: "_minmax_multi_ops", Parameters: []string{"values_per_range"}})
	add(ordered+"inet", Class{Method: catalog.BRIN, Name: "_bloom_ops", Parameters: []string{"n_distinct_per_range", "false_positive_rate"}})
	return all
}()

// Find returns the position in All of a method's class, or -1. Without a name, it finds the default for a type.
func Find(method, name, typeName string) int {
	return slices.IndexFunc(All, func(c Class) bool {
		return c.Method == method && (c.Name == name || name == "" && c.Default && c.Type == typeName)
	})
}

// Accepts reports whether the class can index a type.
func (c Class) Accepts(typeName string) bool {
	return c.Type == typeName || map[string]string{"varchar": "text", "bpchar": "text", "cidr": "inet"}[c.Type] == typeName
}

var typeNames = map[arrow.Type]string{
	arrow.BOOL: "bool", arrow.INT16: "int2", arrow.INT32: "int4", arrow.INT64: "int8", arrow.FLOAT32: "float4", arrow.FLOAT64: "float8",
	arrow.DECIMAL128: "numeric", arrow.STRING: "text", arrow.LIST: "anyarray",
}

// TypeName returns the name by which classes know a type.
func TypeName(dt arrow.DataType) string {
	dt = catalog.PublicType(dt)
	switch timestamp, _ := dt.(*arrow.TimestampType); {
	case timestamp != nil && timestamp.TimeZone != "":
		return "timestamptz"
	case timestamp != nil:
		return "timestamp"
	case coltype.IsEnum(dt):
		return "anyenum"
	case coltype.IsNumeric(dt):
		return "numeric"
	case coltype.IsNetwork(dt):
		return "inet"
	}
	return cmp.Or(typeNames[dt.ID()], catalog.TypeName(dt))
}
