package duckbind

import (
	"strings"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// jsonFunction binds DuckDB's JSON functions. It returns nil for other calls.
func (b *Binder) jsonFunction(name string, args []planner.Expr) planner.Expr {
	x, n := args[0], len(args)
	switch name {
	case "to_json", "array_to_json", "row_to_json":
		if n == 1 && b.report.RunsAsDuckDB() {
			return b.jsonCall("to_json", x)
		}
	case "json_object": // With one argument or with arrays, it is PostgreSQL's function.
		if n > 1 && !takesArrays(args) && b.report.RunsAsDuckDB() {
			return b.jsonCall(name, args...)
		}
	case "json_array_length":
		if n <= 2 && b.report.RunsAsDuckDB() {
			return b.jsonCall(name, b.documentAt(args))
		}
	case "json_extract", "json_extract_string":
		if n == 2 {
			return b.extractSeveral(name, x, args[1])
		}
	case "json_extract_path", "json_extract_path_text":
		if n == 2 && b.isPath(args[1]) && b.report.FollowsDuckDB() && b.report.FollowsVersion(compat.Functions7) {
			return b.call(strings.NewReplacer("_path_text", "_string", "_path", "").Replace(name), b.document(x), b.typed(args[1]))
		}
	case "list_extract":
		if n == 2 && b.types.Shapes.IsVariant(x) {
			return b.variantMember(x, args[1])
		}
		if n == 2 && x.Type() == catalog.JSON && b.report.FollowsDuckDB() {
			return b.member(x, args[1])
		}
	case "len", "length", "array_length":
		if n == 1 && b.types.Shapes.IsVariant(x) {
			return b.variantLength(x)
		}
	case "variant_extract":
		if n == 2 && b.types.Shapes.IsVariant(x) && b.isNewFunction() {
			return b.variantMember(x, args[1])
		}
	case "json_transform", "from_json", "json_transform_strict", "from_json_strict":
		if n == 2 && b.isNewFunction() {
			return b.transformJSON(b.document(x), args[1], strings.HasSuffix(name, "_strict"))
		}
	case "json_quote":
		if n == 1 && b.isNewFunction() {
			return b.jsonCall("to_json", x)
		}
	case "json_valid": // All dialects have this function, in a form that release 0.5 can run.
		if n == 1 && b.report.IsOpen(compat.NewerFunctions) && b.isNewFunction() {
			return b.jsonCall(name, b.cast(x, catalog.Text))
		}
	case "json_keys", "json_type", "json_pretty":
		if n <= 2 && b.isNewFunction() {
			return b.jsonCall(name, b.documentAt(args))
		}
	case "json_contains":
		if n == 2 && b.isNewFunction() {
			return b.jsonCall(name, b.document(x), b.document(args[1]))
		}
	case "json_merge_patch":
		if n > 1 && b.isNewFunction() {
			merged := b.document(x)
			for _, patch := range args[1:] {
				merged = b.jsonCall(name, merged, b.document(patch))
			}
			return merged
		}
	}
	return nil
}

// isPath reports whether a constant is a JSONPath. A plain key may begin with a dollar sign too, as $ref does.
func (b *Binder) isPath(key planner.Expr) bool {
	text, _ := b.constant(key)
	return strings.HasPrefix(text, "$.") || strings.HasPrefix(text, "$[")
}

// takesArrays reports whether the arguments of json_object are an array of keys and an array of values.
func takesArrays(args []planner.Expr) bool {
	keys := strings.TrimSpace(typecheck.WrittenString(args[0]))
	isLiteral := strings.HasPrefix(keys, "{") && strings.HasSuffix(keys, "}")
	return isList(args[0]) || isLiteral && len(args) == 2 && (isList(args[1]) || typecheck.IsUntyped(args[1]))
}

func (b *Binder) jsonCall(name string, args ...planner.Expr) planner.Expr {
	return b.internal(jsonfn.DuckDBPrefix+name, args...)
}

// extractSeveral binds the extraction of a list of values: by a path with wildcards, or by a list of paths. It returns nil for one path.
func (b *Binder) extractSeveral(function string, doc, path planner.Expr) planner.Expr {
	if isList(path) {
		paths, known := b.constants(path)
		if !known || len(paths) == 0 || !b.report.FollowsDuckDB() {
			return nil
		}
		shared := b.types.Let()
		doc = shared.Share(b.document(doc), len(paths)+1)
		values := make([]planner.Expr, len(paths))
		for i, p := range paths {
			values[i] = b.call(function, doc, b.typed(quoted(p)))
		}
		return shared.Around(typecheck.NullWith(b.list(values), doc))
	}
	if text, _ := b.constant(path); jsonfn.HasWildcard(text) && b.report.FollowsDuckDB() {
		return b.jsonCall(function, b.document(doc), path)
	}
	return nil
}

// member binds doc[key]. A text is never a path there.
func (b *Binder) member(doc, key planner.Expr) planner.Expr {
	if isText(key) {
		return b.call("json_extract", b.call("->", doc, b.typed(key)), b.typed(quoted("$")))
	}
	return b.call("json_extract", doc, key)
}

// variantMember is member for a variant, whose elements count from 1 and whose nulls are NULL.
func (b *Binder) variantMember(v, key planner.Expr) planner.Expr {
	if sqltype.IsInteger(key.Type()) {
		position := b.types.Let()
		key = position.Share(key, 4)
		fromEnd := b.choose(b.compare("<", key, integer(0)), key, &planner.Literal{DataType: key.Type()})
		key = position.Around(b.choose(b.compare(">", key, integer(0)), b.add(key, integer(-1)), fromEnd))
	}
	shared := b.types.Let()
	member := shared.Share(b.member(v, key), 2)
	member = shared.Around(typecheck.NullWith(member, b.call("json_extract_string", member, b.typed(quoted("$")))))
	return b.types.Shapes.Set(member, arrowtype.Shape{Variant: true})
}

// variantLength counts the elements of an array, and the characters of any other variant.
func (b *Binder) variantLength(v planner.Expr) planner.Expr {
	shared := b.types.Let()
	v = shared.Share(v, 3)
	isArray := b.compare("=", b.call("json_typeof", v), quoted("array"))
	elements, characters := b.call("json_array_length", v), b.call("length", b.cast(v, catalog.Text))
	return shared.Around(b.choose(isArray, elements, characters))
}

// toJSON encodes a value.
func (b *Binder) toJSON(e planner.Expr) planner.Expr {
	if b.report.RunsAsDuckDB() {
		return b.jsonCall("to_json", e)
	}
	return b.call("to_json", e)
}

// document parses a text as JSON, and encodes any other value.
func (b *Binder) document(e planner.Expr) planner.Expr {
	if isText(e) || coltype.IsJSON(e.Type()) {
		return b.cast(e, catalog.JSON)
	}
	return b.toJSON(e)
}

// documentAt is document for the arguments of a function that takes an optional path.
func (b *Binder) documentAt(args []planner.Expr) planner.Expr {
	if len(args) == 1 {
		return b.document(args[0])
	}
	return b.call("json_extract", b.document(args[0]), b.typed(args[1]))
}
