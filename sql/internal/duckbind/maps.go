package duckbind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/exec/scalar/listfn"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/dialect"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// The fields of a map's entry.
const (
	entryKey = iota
	entryValue
)

// mapReaders are the functions whose first argument is a map.
var mapReaders = map[string]struct {
	arguments int
	bind      func(b *Binder, m, key planner.Expr) planner.Expr
}{
	"map_keys":           {1, func(b *Binder, m, _ planner.Expr) planner.Expr { return b.entryFields(m, entryKey) }},
	"map_values":         {1, func(b *Binder, m, _ planner.Expr) planner.Expr { return b.entryFields(m, entryValue) }},
	"map_entries":        {1, (*Binder).mapEntries},
	"map_from_entries":   {1, (*Binder).mapFromEntries},
	"map_extract_value":  {2, (*Binder).mapValue},
	"map_extract":        {2, (*Binder).mapExtract},
	"element_at":         {2, (*Binder).mapExtract},
	"map_contains":       {2, contains(entryKey)},
	"map_contains_value": {2, contains(entryValue)},
}

func contains(field int) func(b *Binder, m, wanted planner.Expr) planner.Expr {
	return func(b *Binder, m, wanted planner.Expr) planner.Expr {
		return b.call("list_contains", b.entryFields(m, field), wanted)
	}
}

// mapFunction binds the functions that build or read a map. It returns nil for other calls.
func (b *Binder) mapFunction(name string, args []planner.Expr) planner.Expr {
	reader, reads := mapReaders[name]
	switch n := len(args); {
	case name == "list_extract" && n == 2 && b.isKeyOf(args[0], args[1]):
		return b.mapSubscript(args[0], args[1])
	case name == "cardinality" && n == 1 && isObject(args[0]) && b.isMapFunction(name):
		return b.call(name, b.asMap(args[0]))
	case reads && n == reader.arguments && (hasEntries(args[0]) || isObject(args[0])) && b.isMapFunction(name):
		return reader.bind(b, b.asMap(args[0]), args[n-1])
	case name == "map_concat" && n > 0 && hasEntries(args[0]) && b.isMapFunction(name):
		return b.mapConcat(args)
	case name == "map" && n == 2 && isList(args[0]) && isList(args[1]) && b.isMapFunction(name):
		return b.mapOf(args[0], args[1])
	case (name == dialect.MapLiteral && n%2 == 0 || name == "map" && n == 0) && b.isMapFunction("map"):
		return b.mapLiteral(args)
	}
	return nil
}

func (b *Binder) isMapFunction(name string) bool {
	if !b.isNewFunction() {
		return false
	}
	if b.err == nil {
		b.err = syntax.RequireGate(b.report, compat.NestedFileTypes, b.location, "the function "+name)
	}
	return true
}

// hasEntries reports whether e is a list of structs with two fields.
func hasEntries(e planner.Expr) bool {
	entry, dims := coltype.Leaf(e.Type())
	return dims == 1 && entry.ID() == arrow.STRUCT && len(coltype.Parts(entry)) == 2
}

// isObject reports whether e has a type that the objects of a JSON file get if they have few keys or none.
func isObject(e planner.Expr) bool { return e.Type() == catalog.JSON || e.Type().ID() == arrow.STRUCT }

// asMap converts a value of which isObject holds to a map, and returns any other.
func (b *Binder) asMap(e planner.Expr) planner.Expr {
	if !isObject(e) {
		return e
	}
	value, fields := catalog.JSON, coltype.Parts(e.Type())
	if fields != nil && !slices.ContainsFunc(fields, func(dt arrow.DataType) bool { return !arrow.TypeEqual(dt, fields[0]) }) {
		value = fields[0]
	}
	return b.step(func() (planner.Expr, error) { return b.types.Shapes.Parse(e, arrowtype.EntriesOf(catalog.Text, value)) })
}

// isKeyOf reports whether a subscript is the key of a map. An integer that cannot be a key is a position among the entries,
// except in the object of a JSON file, which no release reads as a list.
// A text is never a position, so it is a key of any list of entries, such as the map of a lake table.
func (b *Binder) isKeyOf(m, subscript planner.Expr) bool {
	if !hasEntries(m) {
		return false
	}
	key := coltype.Parts(coltype.Parts(m.Type())[0])[entryKey]
	if b.types.Shapes.IsMap(m) {
		isPosition := !sqltype.IsNumber(key) && sqltype.IsNumber(subscript.Type()) && !typecheck.IsUntyped(subscript)
		return !isPosition || b.types.Shapes.Of(m).IsDocument()
	}
	isWord := sqltype.IsText(subscript.Type()) && !typecheck.IsUntyped(subscript) || !isNumeral(typecheck.WrittenString(subscript))
	return arrowtype.IsEntries(m.Type()) && isWord && b.isMapFunction("map_extract_value")
}

// isNumeral reports whether a text has nothing but digits, signs and spaces.
func isNumeral(text string) bool { return strings.Trim(text, "0123456789+- ") == "" }

// entryFields returns the list of a map's keys or values.
func (b *Binder) entryFields(m planner.Expr, field int) planner.Expr {
	return b.step(func() (planner.Expr, error) {
		value := typecheck.Field(&planner.Call{Func: planner.ElementFunc, DataType: coltype.Parts(m.Type())[0], Null: true}, field)
		list := &planner.Call{Func: planner.MapFunc, Args: []planner.Expr{m, value}, DataType: arrow.ListOf(value.Type()), Null: m.Nullable()}
		return b.types.Shapes.Set(list, arrowtype.ListOf(b.types.Shapes.Of(m).Part(0).Part(field))), nil
	})
}

// withMap builds an expression from the keys and the values of a map.
func (b *Binder) withMap(m planner.Expr, shape arrowtype.Shape, build func(keys, values planner.Expr) planner.Expr) planner.Expr {
	shared := b.types.Let()
	m = shared.Share(m, 2)
	return b.types.Shapes.Set(shared.Around(build(b.entryFields(m, entryKey), b.entryFields(m, entryValue))), shape)
}

func (b *Binder) valueShape(m planner.Expr) arrowtype.Shape {
	return b.types.Shapes.Of(m).Part(0).Part(entryValue)
}

// mapValue returns the value of a key, or NULL.
func (b *Binder) mapValue(m, key planner.Expr) planner.Expr {
	return b.withMap(m, b.valueShape(m), func(keys, values planner.Expr) planner.Expr {
		return b.call("list_extract", values, b.call("list_position", keys, key))
	})
}

// mapSubscript is mapValue, except that a constant which is no key also matches in another case, if release 0.6 takes it
// for the name of a field.
func (b *Binder) mapSubscript(m, key planner.Expr) planner.Expr {
	name := typecheck.WrittenString(key)
	if name == "" || !b.types.Shapes.Of(m).WasStruct {
		return b.mapValue(m, key)
	}
	return b.withMap(m, b.valueShape(m), func(keys, values planner.Expr) planner.Expr {
		folded := b.step(func() (planner.Expr, error) {
			lower := b.call("lower", &planner.Call{Func: planner.ElementFunc, DataType: catalog.Text, Null: true})
			return &planner.Call{Func: planner.MapFunc, Args: []planner.Expr{keys, lower}, DataType: arrow.ListOf(catalog.Text), Null: keys.Nullable()}, nil
		})
		exact := b.call("list_position", keys, quoted(name))
		position := b.choose(b.isNull(exact), b.call("list_position", folded, b.call("lower", quoted(name))), exact)
		return b.call("list_extract", values, position)
	})
}

// mapExtract returns a list with the value of a key, or an empty one.
func (b *Binder) mapExtract(m, key planner.Expr) planner.Expr {
	shape := arrowtype.ListOf(b.valueShape(m))
	return b.withMap(m, shape, func(keys, values planner.Expr) planner.Expr {
		positions := b.call("array_remove", b.list([]planner.Expr{b.call("list_position", keys, key)}), typecheck.UntypedNull())
		return b.call("list_select", values, positions)
	})
}

func (b *Binder) mapEntries(m, _ planner.Expr) planner.Expr {
	return b.types.Shapes.Set(b.call("list_slice", m, integer(1), integer(-1)), arrowtype.ListOf(b.types.Shapes.Of(m).Part(0)))
}

func (b *Binder) mapFromEntries(entries, _ planner.Expr) planner.Expr {
	entry := b.types.Shapes.Of(entries).Part(0)
	return b.withMap(entries, arrowtype.MapOf(entry.Part(entryKey), entry.Part(entryValue)), b.mapOf)
}

// mapConcat merges maps, and skips those that are NULL.
func (b *Binder) mapConcat(maps []planner.Expr) planner.Expr {
	entry, all := b.types.Shapes.Of(maps[0]).Part(0), maps[0]
	for _, m := range maps[1:] {
		all = b.call("array_cat", all, m)
	}
	return b.withMap(all, arrowtype.MapOf(entry.Part(entryKey), entry.Part(entryValue)), func(keys, values planner.Expr) planner.Expr {
		return b.internal(listfn.MergedEntries, keys, values)
	})
}

func (b *Binder) mapOf(keys, values planner.Expr) planner.Expr {
	shapes := &b.types.Shapes
	return shapes.Set(b.internal(listfn.MapEntries, keys, values), arrowtype.MapOf(shapes.Of(keys).Part(0), shapes.Of(values).Part(0)))
}

// mapLiteral binds the keys and values of MAP {...}.
func (b *Binder) mapLiteral(args []planner.Expr) planner.Expr {
	if len(args) == 0 {
		empty := typecheck.EmptyArray(arrowtype.EntriesOf(catalog.Text, catalog.Integer))
		return b.types.Shapes.Set(empty, arrowtype.MapOf(arrowtype.Shape{}, arrowtype.Shape{}))
	}
	var lists [2]planner.Expr
	for field := range lists {
		var elements []planner.Expr
		for i := field; i < len(args); i += 2 {
			elements = append(elements, args[i])
		}
		shape := arrowtype.ShapeOf(b.types.Traits.OneOf(elements...).ArrowType)
		lists[field] = b.types.Shapes.Set(b.list(elements), arrowtype.ListOf(shape))
	}
	return b.mapOf(lists[entryKey], lists[entryValue])
}
