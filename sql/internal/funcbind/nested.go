package funcbind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// StructPack binds struct_pack(name => value, column, ...).
func (b *Binder) StructPack(f *pgquery.FuncCall) (planner.Expr, error) {
	var names []string
	var values []planner.Expr
	for _, n := range f.Args {
		name, location := syntax.ColumnName(n), syntax.Location(n)
		if named := n.GetNamedArgExpr(); named != nil {
			name, n = named.Name, named.Arg
		} else if word := syntax.ValueKeyword(n); word != "" && b.Semantics.Has(semantics.KeywordColumns) {
			name, n = word, syntax.AsName(b.Reporter, n, word)
		} else if n.GetColumnRef() == nil || syntax.EndsInStar(n) {
			return nil, b.ErrorAt(sqlstate.SyntaxError, location, "a field of struct_pack needs a name").WithHint("Write name := value.")
		} else {
			name = syntax.NewName(b.Reporter, name, location)
		}
		if slices.ContainsFunc(names, func(other string) bool { return syntax.SameName(b.Reporter, other, name) }) {
			return nil, b.ErrorAt(sqlstate.DuplicateColumn, location, "the struct has several fields named %q", name)
		}
		e, err := b.operands.Expr(n)
		if err != nil {
			return nil, err
		}
		names, values = append(names, name), append(values, e)
	}
	return b.types.Struct(values, names, f.Location)
}

// StructUpdate binds struct_insert(s, name => value, ...). With replaces, a name may be that of a field of s.
func (b *Binder) StructUpdate(f *pgquery.FuncCall, replaces bool) (planner.Expr, error) {
	base, err := b.operands.Expr(f.Args[0])
	if err != nil {
		return nil, err
	}
	dt, ok := base.Type().(*arrow.StructType)
	if !ok {
		return nil, b.ErrorAt(sqlstate.DatatypeMismatch, f.Location, "the first argument must be a struct, not %s", catalog.TypeName(base.Type()))
	}
	added, err := b.StructPack(&pgquery.FuncCall{Args: f.Args[1:], Location: f.Location})
	if err != nil {
		return nil, err
	}
	var names []string
	var values []planner.Expr
	shared := b.types.Let()
	base, added = shared.Share(base, dt.NumFields()), shared.Share(added, len(f.Args)-1)
	for i, field := range dt.Fields() {
		names, values = append(names, field.Name), append(values, typecheck.Field(base, i))
	}
	for i, field := range added.Type().(*arrow.StructType).Fields() {
		switch at := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, field.Name) }); {
		case at < 0:
			names, values = append(names, field.Name), append(values, typecheck.Field(added, i))
		case replaces:
			values[at] = typecheck.Field(added, i)
		default:
			return nil, b.ErrorAt(sqlstate.DuplicateColumn, f.Location, "the struct already has a field named %q", field.Name).WithHint("Use struct_update.")
		}
	}
	row, err := b.types.Struct(values, names, f.Location)
	if err != nil {
		return nil, err
	}
	return shared.Around(row), nil
}

// nestedCall binds the constructors of lists, and the subscripts of texts, structs and documents. It
// returns nil for all other calls.
func (b *Binder) nestedCall(name string, args []planner.Expr, location int32) (planner.Expr, error) {
	if fn := scalar.Lookup(name); fn != nil {
		name = fn.Name
	}
	switch {
	case name == "list_value", name == "list_pack":
		return b.types.List(args, location)
	case (name == "list_extract" && len(args) == 2 || name == "list_slice" && len(args) == 3) && isText(args[0]):
		return b.textSlice(args, location)
	case len(args) != 2:
	case name == "struct_extract", name == "list_extract" && args[0].Type().ID() == arrow.STRUCT:
		at, err := b.types.Parts.FieldByKey(args[0], args[1], location)
		if err != nil {
			return nil, err
		}
		return b.At(typecheck.Field(args[0], at), location), nil
	case name == "list_extract" && args[0].Type() == catalog.JSONB:
		key, err := b.types.Parts.JSONSubscript(args[1])
		if err != nil {
			return nil, err
		}
		return b.types.Call("jsonb_extract_path", []planner.Expr{args[0], key}, location)
	}
	return nil, nil
}

// isText reports whether a value is a text or a string constant.
func isText(e planner.Expr) bool {
	return sqltype.IsText(e.Type()) || typecheck.IsUntyped(e) && !e.Nullable()
}

// textSlice applies a subscript or two bounds to the list of a text's characters.
func (b *Binder) textSlice(args []planner.Expr, location int32) (planner.Expr, error) {
	text, err := b.types.DefaultToText(args[0])
	if err != nil {
		return nil, err
	}
	shared, bounds := b.types.Let(), args[1:]
	if len(bounds) == 1 {
		position := shared.Share(bounds[0], 2)
		bounds = []planner.Expr{position, position}
	}
	e, err := b.types.Call("string_to_array", []planner.Expr{shared.Share(text, 2), typecheck.UntypedNull()}, location)
	if err == nil {
		e, err = b.types.Call("list_slice", []planner.Expr{e, bounds[0], bounds[1]}, location)
	}
	if err == nil {
		e, err = b.types.Call("array_to_string", []planner.Expr{e, typecheck.UntypedString("")}, location)
	}
	if err != nil {
		return nil, err
	}
	return shared.Around(e), nil
}
