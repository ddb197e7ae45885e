package duckbind

import (
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar/duckfn"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// addedFunction is a function, or an overload, that only DuckDB's dialect has.
type addedFunction struct {
	least, most int // of the arguments
	// takes, unless nil, reports whether this is the overload for some arguments.
	takes func(args []planner.Expr) bool
	bind  func(b *Binder, args []planner.Expr) planner.Expr
}

func (f addedFunction) accepts(args []planner.Expr) bool {
	return f.least <= len(args) && len(args) <= f.most && (f.takes == nil || f.takes(args))
}

var addedFunctions = map[string]addedFunction{
	"array_indexof": synonym("list_position", 2), "greatest_common_divisor": synonym("gcd", 2), "least_common_multiple": synonym("lcm", 2),
	"nfc_normalize": synonym("normalize", 1), "xor": synonym("#", 2),
	"damerau_levenshtein": native("damerau_levenshtein", 2), "hamming": native("hamming", 2), "mismatches": native("hamming", 2),
	"jaccard": native("jaccard", 2), "jaro_similarity": native("jaro_similarity", 2), "jaro_winkler_similarity": native("jaro_winkler_similarity", 2),
	"strip_accents": native("strip_accents", 1),
	"base64":        {1, 1, nil, (*Binder).base64}, "to_base64": {1, 1, nil, (*Binder).base64},
	"from_base64": withConstant("decode", "base64"), "unhex": withConstant("decode", "hex"), "from_hex": withConstant("decode", "hex"),
	"hex": {1, 1, firstIs(isBytes), (*Binder).hex}, "to_hex": {1, 1, firstIs(isBytes), (*Binder).hex},
	"encode": withConstant("convert_to", "UTF8"), "decode": withConstant("convert_from", "UTF8"),
	"unicode": {1, 1, nil, (*Binder).unicode}, "ord": {1, 1, nil, (*Binder).unicode},
	"regexp_escape":  {1, 1, nil, (*Binder).regexpEscape},
	"parse_filename": {1, 2, func(args []planner.Expr) bool { return len(args) == 1 || args[1].Type().ID() == arrow.BOOL }, (*Binder).filename},
	"bar":            {3, 4, nil, (*Binder).bar},
	"isfinite":       {1, 1, firstIs(func(e planner.Expr) bool { return sqltype.IsNumber(e.Type()) }), (*Binder).isFinite},
	"even":           {1, 1, nil, (*Binder).even},
	"array_value":    {1, math.MaxInt, nil, (*Binder).list},
	"concat":         {1, math.MaxInt, onlyLists, (*Binder).concatenateLists},
	"strptime":       timeParser("strptime"),
	"try_strptime":   timeParser("try_strptime"),
	"date_part":      {2, 2, firstIs(isList), (*Binder).dateParts},
	"datepart":       {2, 2, firstIs(isList), (*Binder).dateParts},
}

// added binds one of addedFunctions. It returns nil for other calls.
func (b *Binder) added(name string, args []planner.Expr) planner.Expr {
	f, found := addedFunctions[name]
	if !found || !f.accepts(args) || !b.isNewFunction() {
		return nil
	}
	return f.bind(b, args)
}

func synonym(name string, n int) addedFunction {
	return addedFunction{n, n, nil, func(b *Binder, args []planner.Expr) planner.Expr { return b.call(name, args...) }}
}

func native(name string, n int) addedFunction {
	return addedFunction{n, n, nil, func(b *Binder, args []planner.Expr) planner.Expr { return b.internal(duckfn.Prefix+name, args...) }}
}

func withConstant(name, second string) addedFunction {
	return addedFunction{1, 1, nil, func(b *Binder, args []planner.Expr) planner.Expr { return b.call(name, args[0], quoted(second)) }}
}

// timeParser has the overloads for a list of formats, and for a value that is a time already. The latter serves scripts
// that parse a column which DuckDB reads as text, and in which Skein has recognized the dates.
func timeParser(name string) addedFunction {
	takes := func(args []planner.Expr) bool {
		return isList(args[1]) || isDateOrTimestamp(args[0]) && isText(args[1])
	}
	return addedFunction{2, 2, takes, func(b *Binder, args []planner.Expr) planner.Expr {
		switch time := args[0]; {
		case !isDateOrTimestamp(time):
			return b.firstTime(name, args)
		case time.Type().ID() == arrow.DATE32:
			return b.cast(time, catalog.Timestamp)
		default:
			return time
		}
	}}
}

func firstIs(is func(planner.Expr) bool) func([]planner.Expr) bool {
	return func(args []planner.Expr) bool { return is(args[0]) }
}

func isList(e planner.Expr) bool { return e.Type().ID() == arrow.LIST }

func isBytes(e planner.Expr) bool {
	return isText(e) && !typecheck.IsUntypedParam(e) || e.Type().ID() == arrow.BINARY
}

func isDateOrTimestamp(e planner.Expr) bool {
	return e.Type().ID() == arrow.DATE32 || e.Type().ID() == arrow.TIMESTAMP
}

func onlyLists(args []planner.Expr) bool {
	isOther := func(e planner.Expr) bool { return !isList(e) && (!typecheck.IsUntyped(e) || !e.Nullable()) }
	return slices.ContainsFunc(args, isList) && !slices.ContainsFunc(args, isOther)
}

// bytes returns the UTF-8 of a text, and other values as they are.
func (b *Binder) bytes(e planner.Expr) planner.Expr {
	if isText(e) {
		return b.call("convert_to", e, quoted("UTF8"))
	}
	return e
}

func (b *Binder) base64(args []planner.Expr) planner.Expr {
	return b.call("replace", b.call("encode", b.bytes(args[0]), quoted("base64")), quoted("\n"), quoted(""))
}

func (b *Binder) hex(args []planner.Expr) planner.Expr {
	return b.call("upper", b.call("encode", b.bytes(args[0]), quoted("hex")))
}

// unicode is -1 for an empty text, where ascii is 0.
func (b *Binder) unicode(args []planner.Expr) planner.Expr {
	shared := b.types.Let()
	code := shared.Share(b.call("ascii", args[0]), 2)
	return shared.Around(b.choose(b.compare("=", code, integer(0)), integer(-1), code))
}

func (b *Binder) regexpEscape(args []planner.Expr) planner.Expr {
	return b.call("regexp_replace", args[0], quoted(`([\x01-/:-@\[-^\x60{-\x7f])`), quoted(`\\\1`), quoted("g"))
}

// filename is the last part of a path. With true, it has no extension.
func (b *Binder) filename(args []planner.Expr) planner.Expr {
	name := b.call("regexp_replace", args[0], quoted(`(?s)^.*[/\\]`), quoted(""))
	if len(args) == 1 {
		return name
	}
	shared := b.types.Let()
	name = shared.Share(name, 2)
	return shared.Around(b.choose(args[1], b.call("regexp_replace", name, quoted(`\.[^.]*$`), quoted("")), name))
}

func (b *Binder) bar(args []planner.Expr) planner.Expr {
	const defaultWidth = 80
	return b.internal(duckfn.Prefix+"bar", append(slices.Clone(args), integer(defaultWidth))[:4]...)
}

// isFinite relies on NaN being greater than all numbers.
func (b *Binder) isFinite(args []planner.Expr) planner.Expr {
	return b.compare("<", b.call("abs", b.cast(args[0], catalog.Double)), double(math.Inf(1)))
}

// even rounds away from zero to an even number.
func (b *Binder) even(args []planner.Expr) planner.Expr {
	shared := b.types.Let()
	x := shared.Share(b.cast(args[0], catalog.Double), 2)
	size := b.call("*", b.call("ceil", b.call("/", b.call("abs", x), double(2))), double(2))
	return shared.Around(b.call("*", b.call("sign", x), size))
}

func (b *Binder) list(elements []planner.Expr) planner.Expr {
	return b.step(func() (planner.Expr, error) { return b.types.List(elements, b.location) })
}

// concatenateLists skips NULLs.
func (b *Binder) concatenateLists(args []planner.Expr) planner.Expr {
	all := typecheck.EmptyArray(args[slices.IndexFunc(args, isList)].Type())
	for _, list := range args {
		all = b.call("array_cat", all, list)
	}
	return all
}

// firstTime parses a text by the first of some formats that fits. last is the function for the last format.
func (b *Binder) firstTime(last string, args []planner.Expr) planner.Expr {
	formats, known := b.constants(args[1])
	if !known || len(formats) == 0 {
		return b.refuse("a list of formats that is not constant", "Write coalesce(try_strptime(s, a), try_strptime(s, b)).")
	}
	shared := b.types.Let()
	text := shared.Share(b.typed(args[0]), len(formats))
	times := make([]planner.Expr, len(formats))
	for i, format := range formats {
		times[i] = b.call("try_strptime", text, quoted(format))
	}
	if last == "strptime" { // The CASE keeps a constant text from failing before the other formats are tried.
		times = append(times, b.call(last, b.choose(b.isNull(b.call("coalesce", times...)), text, &planner.Literal{DataType: catalog.Text}), quoted(formats[0])))
	}
	return shared.Around(b.call("coalesce", times...))
}

// dateParts returns a struct with some fields of a time.
func (b *Binder) dateParts(args []planner.Expr) planner.Expr {
	names, known := b.constants(args[0])
	if !known || len(names) == 0 {
		return b.refuse("a list of fields that is not constant", "Call date_part for each field.")
	}
	shared := b.types.Let()
	time := shared.Share(args[1], len(names)+1)
	parts := make([]planner.Expr, len(names))
	for i, name := range names {
		parts[i] = b.datePart("date_part", quoted(name), time)
		if parts[i] == nil {
			parts[i] = b.call("date_part", quoted(name), time)
		}
	}
	row := b.step(func() (planner.Expr, error) { return b.types.Struct(parts, names, b.location) })
	return shared.Around(typecheck.NullWith(row, time))
}
