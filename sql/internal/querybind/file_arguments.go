package querybind

import (
	"errors"
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/internal/types/datum"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// ErrNeedsValue is in the chain of the error of a statement that can be bound only with the value of a parameter.
var ErrNeedsValue = errors.New("needs its value before the statement can be described")

// CopyPath returns the value of the parameter that is the path of a COPY.
func (b *FileBinder) CopyPath(ordinal int32) (string, error) {
	path, err := b.fileArgument(pgquery.MakeParamRefNode(ordinal, -1), "COPY", true)
	if err != nil {
		return "", err
	}
	if path.List || path.Values[0] == "" {
		return "", sqlstate.New(sqlstate.InvalidParameter, "the path of COPY must be one text that is not empty").WithHint("A glob names several files.")
	}
	return path.Values[0], nil
}

// fileArgument evaluates an argument to text, or to one text for each element of a list or field of a struct.
func (b *FileBinder) fileArgument(n *pgquery.Node, function string, isPath bool) (out bindenv.FileOption, _ error) {
	what, location := "an option of "+function, syntax.Location(n)
	if isPath {
		what = "the path of " + function
	}
	e, err := b.scalar.Expr(n, &ExprContext{Scope: &Scope{}, Clause: what, noColumns: what})
	if sqlstate.CodeOf(err) == sqlstate.InvalidColumnReference && b.isQuotedName(n) && b.FollowsDuckDB() {
		out.Values = syntax.Strings(n.GetColumnRef().Fields)
		return out, syntax.AdmitForm(b.Reporter, location, "a text in double quotes")
	}
	if err != nil {
		return out, err
	}
	to := arrow.DataType(catalog.Text)
	if !typecheck.IsUntyped(e) && (e.Type().ID() == arrow.LIST || e.Type().ID() == arrow.STRUCT && !isPath) {
		to = coltype.MapParts(e.Type(), func(int, arrow.DataType) arrow.DataType { return catalog.Text })
	}
	if e, err = b.types.Convert(e, to); err != nil {
		return out, err
	}
	if e, err = b.withValues(e, what, location); err != nil {
		return out, err
	}
	l, err := ir.EvaluateUntil(b.scalar.Ctx, e)
	if err != nil {
		return out, b.WithLocation(err, location)
	}
	null := b.ErrorAt(sqlstate.NullValueNotAllowed, location, "%s cannot be NULL", what)
	if text, ok := l.Value.(string); ok {
		return bindenv.FileOption{Values: []string{text}}, nil
	}
	packed, ok := l.Value.([]byte)
	if !ok {
		return out, null
	}
	v, err := datum.Unpack(to, packed, 1)
	if err != nil {
		return out, fmt.Errorf("reading %s: %w", what, err)
	}
	rows := 1
	if fields, ok := to.(*arrow.StructType); ok {
		for _, f := range fields.Fields() {
			out.Keys = append(out.Keys, b.writtenKey(n, f.Name))
		}
	} else {
		out.List, out.Values, rows = true, []string{}, datum.Len(packed)
	}
	for _, child := range v.Children {
		for row := range rows {
			if child.IsNull(row) {
				return out, null
			}
			out.Values = append(out.Values, string(child.BytesAt(row)))
		}
	}
	return out, nil
}

// isQuotedName reports whether an argument is one name in double quotes, which DuckDB reads as a text.
func (b *FileBinder) isQuotedName(n *pgquery.Node) bool {
	ref := n.GetColumnRef()
	return len(ref.GetFields()) == 1 && strings.HasPrefix(b.Statement().WordAt(ref.Location), `"`)
}

// writtenKey returns the name of a field in the case that a struct literal has for it, if names are preserved.
func (b *FileBinder) writtenKey(literal *pgquery.Node, name string) string {
	for _, arg := range literal.GetFuncCall().GetArgs() {
		if field := arg.GetNamedArgExpr(); field != nil && field.Name == name {
			lexer := sqllex.New(b.Statement().Text[b.Statement().Offset(field.Location):])
			if written := lexer.Next().Text; strings.EqualFold(written, name) && b.Follows(semantics.PreserveNames) {
				return written
			}
		}
	}
	return name
}

// withValues replaces the parameters of an argument by their values. The statement is then valid for one execution.
func (b *FileBinder) withValues(e planner.Expr, what string, location int32) (planner.Expr, error) {
	if !planner.HasParams(e) {
		return e, nil
	}
	return ir.Substitute(e, func(p *planner.Param) (planner.Expr, error) {
		execution := b.names.Env.History.Tables
		// The parameters of a definition and of PREPARE are not those that the client binds.
		if tree := b.Statement().Tree; p.Ordinal <= 0 || execution == nil || b.names.view != nil || tree.GetCreateFunctionStmt() != nil || b.Statement().IsPrepare() {
			return nil, b.Unsupported(location, "a parameter or the current time in %s", what).
				WithHint("The files decide the columns of the statement. Write a constant.")
		}
		if value := execution.Argument(p.Ordinal); value != nil {
			return typecheck.CastIn(b.session.Zone, value, p.DataType), nil
		}
		return nil, b.ErrorAt(sqlstate.FeatureNotSupported, location, "parameter $%d in %s %w", p.Ordinal, what, ErrNeedsValue).
			WithHint("Bind it through ADBC or Skein's Python package. With JDBC or PostgreSQL's protocol, write the value into the text.")
	})
}
