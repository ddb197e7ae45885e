package duckbind

import (
	"math"

	"skein/catalog"
	"skein/internal/exec/scalar/duckfn"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
)

// gatedFunctions is like addedFunctions for those that release 0.6 lacks.
var gatedFunctions = map[string]addedFunction{
	"array_distance": synonym("list_distance", 2), "array_cosine_similarity": synonym("list_cosine_similarity", 2),
	"array_cosine_distance": synonym("list_cosine_distance", 2),
	"array_inner_product":   synonym("list_inner_product", 2), "array_dot_product": synonym("list_inner_product", 2),
	"array_negative_inner_product": {2, 2, nil, (*Binder).negativeProduct}, "array_negative_dot_product": {2, 2, nil, (*Binder).negativeProduct},
	"list_negative_inner_product": {2, 2, nil, (*Binder).negativeProduct}, "list_negative_dot_product": {2, 2, nil, (*Binder).negativeProduct},
	"array_cross_product": {2, 2, nil, (*Binder).crossProduct},
	"grade_up":            synonym("list_grade_up", 1),
	"list_histogram":      {1, 1, nil, (*Binder).histogram},
	"repeat":              {2, 2, firstIs(isList), (*Binder).repeatList},
	"struct_keys":         {1, 1, firstIs(isStruct), (*Binder).structKeys},
	"struct_concat":       {1, math.MaxInt, onlyStructs, (*Binder).concatenateStructs},

	"add": arithmetic("+"), "subtract": arithmetic("-"), "multiply": arithmetic("*"),
	"fdiv": {2, 2, nil, (*Binder).flooredQuotient}, "fmod": {2, 2, nil, (*Binder).flooredRemainder},
	"round_even": {2, 2, nil, (*Binder).roundEven}, "roundbankers": {2, 2, nil, (*Binder).roundEven},
	"gamma": native("gamma", 1), "lgamma": native("lgamma", 1),
	"bin": {1, 1, firstIs(isInteger), (*Binder).binary}, "to_binary": {1, 1, firstIs(isInteger), (*Binder).binary},
	"to_base":      {2, 3, nil, (*Binder).toBase},
	"format_bytes": byteCount("format_bytes"), "formatreadablesize": byteCount("format_bytes"),
	"formatreadabledecimalsize": byteCount("format_decimal_bytes"),

	"hash": {1, math.MaxInt, nil, (*Binder).hash},
	"sha1": {1, 1, nil, func(b *Binder, args []planner.Expr) planner.Expr {
		return b.internal(duckfn.Prefix+"sha1", b.bytes(args[0]))
	}},
	"parse_path": {1, 1, nil, (*Binder).pathParts}, "parse_dirname": {1, 1, nil, (*Binder).topFolder}, "parse_dirpath": {1, 1, nil, (*Binder).folderPath},
	"like_escape": synonym("like", 3), "not_like_escape": synonym("not like", 3),
	"ilike_escape": synonym("ilike", 3), "not_ilike_escape": synonym("not ilike", 3),
	"json_structure": {1, 1, nil, func(b *Binder, args []planner.Expr) planner.Expr {
		return b.internal(duckfn.Prefix+"json_structure", b.document(args[0]))
	}},

	"days_in_month": {1, 1, nil, (*Binder).daysInMonth}, "era": {1, 1, nil, (*Binder).era},
	"make_date":  {1, 1, firstIs(isStruct), (*Binder).dateOfStruct},
	"to_decades": years(10), "to_centuries": years(100), "to_millennia": years(1000),

	"error":     {1, 1, nil, (*Binder).raise},
	"enum_code": {1, 1, firstIs(isEnum), (*Binder).enumCode},
	"cast_to_type": {2, 2, nil, func(b *Binder, args []planner.Expr) planner.Expr {
		return b.cast(args[0], b.typed(args[1]).Type())
	}},
}

// gated binds one of gatedFunctions. It returns nil for other calls.
func (b *Binder) gated(name string, args []planner.Expr) planner.Expr {
	f, found := gatedFunctions[name]
	if !found || !f.accepts(args) || !b.admits("the function "+name) {
		return nil
	}
	return f.bind(b, args)
}

// admits reports whether the text has the forms that the dialect of release 0.6 lacks. It records the error of a closed gate.
func (b *Binder) admits(form string) bool {
	if !b.report.FollowsDuckDB() {
		return false
	}
	if b.err == nil {
		b.err = syntax.AdmitForm(b.report, b.location, form)
	}
	return true
}

// hash is never negative, so that a remainder can number a bucket.
func (b *Binder) hash(args []planner.Expr) planner.Expr {
	typed := make([]planner.Expr, len(args))
	for i, a := range args {
		typed[i] = b.typed(a)
		if sqltype.IsInteger(a.Type()) {
			typed[i] = b.cast(a, catalog.BigInt)
		}
	}
	return b.call("&", b.call("skein_hash", typed...), bigint(math.MaxInt64))
}
