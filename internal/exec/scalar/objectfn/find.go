// Package objectfn has the functions that find catalog objects by name, and those that format sizes.
//
// A kernel has no catalog. The binder therefore passes the objects as a constant, the Directory. On the gateway that
// constant is Lazy, and lists only the objects that rows ask about.
package objectfn

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// Find names the function that takes a name or an oid as text, and the JSON of a Directory. It returns
// the Value of that object, or "" for NULL.
const Find = "find_object"

func init() {
	scalar.Register(&scalar.Function{Name: Find, Internal: true, Overloads: []scalar.Overload{
		{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Text), Make: makeFind},
	}})
}

// Class is a kind of object, as messages name it.
type Class string

const (
	Relation Class = "relation"
	Type     Class = "type"
	Function Class = "function"
	Schema   Class = "schema"
	Role     Class = "role"
	Database Class = "database"
	// Signature has the functions with their parameter types.
	Signature Class = "signature"
)

// split returns the dotted parts of a name, or nil if it is invalid.
func (c Class) split(text string) []string {
	switch c {
	case Type:
		return splitTypeName(text)
	case Signature:
		return splitSignature(text)
	}
	return sqllex.SplitName(text)
}

var undefined = map[Class]sqlstate.Code{
	Relation: sqlstate.UndefinedTable, Type: sqlstate.UndefinedObject, Function: sqlstate.UndefinedFunction, Signature: sqlstate.UndefinedFunction,
	Schema: sqlstate.InvalidSchemaName, Role: sqlstate.UndefinedObject, Database: sqlstate.InvalidCatalogName,
}

// Directory lists the objects of a class, as one session sees them.
type Directory struct {
	Class   Class
	Objects []Object
	// Database may precede the name of a schema.
	Database string
	// Denied are the schemas in which the session may not look names up.
	Denied []string
	// Required makes an unknown name an error.
	Required bool
	// KeepsOIDs makes an unknown oid its own value.
	KeepsOIDs bool
}

// Object is an entry of a Directory.
type Object struct {
	OID int64
	// Names are those that find the object, each as its dotted parts. The first object with a name has it.
	Names [][]string
	Value string
}

// finder is a Directory with its values by name and by oid.
type finder struct {
	Directory
	byName map[string]string
	byOID  map[int64]string
}

func newFinder(d Directory) *finder {
	f := &finder{d, map[string]string{}, map[int64]string{}}
	for _, o := range slices.Backward(d.Objects) {
		f.byOID[o.OID] = o.Value
		for _, parts := range o.Names {
			f.byName[strings.Join(parts, "\x00")] = o.Value
		}
	}
	return f
}

func makeFind(site *kernel.CallSite) (kernel.Func, error) {
	var objects *finder
	return func(f *kernel.Frame) error {
		return f.Text(func(dst []byte, i int) ([]byte, error) {
			if objects == nil || site.Consts[1] == nil {
				var d Directory
				if err := json.Unmarshal(f.Args[1].BytesAt(i), &d); err != nil {
					return nil, sqlstate.New(sqlstate.InvalidParameter, "%s needs a directory: %v", Find, err)
				}
				objects = newFinder(d)
			}
			value, err := objects.find(string(f.Args[0].BytesAt(i)))
			return append(dst, value...), err
		})
	}, nil
}

func (f *finder) find(text string) (string, error) {
	if oid, err := strconv.ParseInt(text, 10, 64); err == nil {
		if value, ok := f.byOID[oid]; ok || !f.KeepsOIDs {
			return value, nil
		}
		return text, nil
	}
	parts := f.Class.split(text)
	if len(parts) == 3 && parts[0] == f.Database {
		parts = parts[1:]
	}
	switch value, ok := f.byName[strings.Join(parts, "\x00")]; {
	case len(parts) == 2 && slices.Contains(f.Denied, parts[0]):
		return "", sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for schema %s", catalog.QuoteIdent(parts[0])).WithHint("A name in it needs USAGE.")
	case ok || !f.Required:
		return value, nil
	case parts == nil:
		return "", sqlstate.New(sqlstate.InvalidName, "%.200q is not a valid name", text).WithHint("quote_ident adds the quotes that a name needs.")
	}
	return "", sqlstate.New(undefined[f.Class], "%s %.200q does not exist", f.Class, strings.Join(parts, "."))
}

var (
	arrayBounds   = regexp.MustCompile(`(\s*\[\d*\])+\s*$`)
	typeModifiers = regexp.MustCompile(`\([\d\s,]+\)`)
	shortFloat    = regexp.MustCompile(`(?i)^\s*float\s*\(\s*(1?\d|2[0-4])\s*\)`)
)

// splitTypeName returns the parts of a type's name in pg_type, where that of an array begins with an underscore.
func splitTypeName(text string) []string {
	item := arrayBounds.ReplaceAllString(text, "")
	isArray := item != text
	if !strings.Contains(item, `"`) {
		item = typeModifiers.ReplaceAllString(shortFloat.ReplaceAllString(item, "real"), " ")
		if name, ok := standardTypes[strings.Join(strings.Fields(strings.ToLower(item)), " ")]; ok {
			item = name
		}
	}
	parts := sqllex.SplitName(item)
	if isArray && parts != nil {
		parts[len(parts)-1] = "_" + parts[len(parts)-1]
	}
	return parts
}

// standardTypes has the names in pg_type of the types that the grammar spells otherwise.
var standardTypes = map[string]string{
	"boolean": "bool", "smallint": "int2", "int": "int4", "integer": "int4", "bigint": "int8", "real": "float4", "float": "float8",
	"double precision": "float8", "decimal": "numeric", "dec": "numeric", "character varying": "varchar", "char varying": "varchar",
	"char": "bpchar", "character": "bpchar",
	"time without time zone": "time", "time with time zone": "timetz",
	"timestamp without time zone": "timestamp", "timestamp with time zone": "timestamptz",
}
