package duckbind

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

var jsonExtractors = map[string]string{"->": "json_extract", "->>": "json_extract_string"}

var vectorDistances = map[string]string{"<->": "list_distance", "<=>": "list_cosine_distance"}

// Operator binds a binary operator.
func (b *Binder) Operator(name string, left, right planner.Expr) (planner.Expr, error) {
	return b.lower(func() planner.Expr {
		if function := jsonExtractors[name]; function != "" {
			if values := b.extractSeveral(function, left, right); values != nil {
				return values
			}
		}
		switch l, r := left.Type(), right.Type(); {
		case jsonExtractors[name] != "" && coltype.IsNested(l):
			return b.call(jsonExtractors[name], b.toJSON(left), b.typed(right))
		case jsonExtractors[name] != "" && (isText(left) || b.mayBePath(right)):
			return b.call(jsonExtractors[name], b.typed(left), b.typed(right))
		case vectorDistances[name] != "" && isList(left) && isList(right) && b.admits("the operator "+name):
			return b.call(vectorDistances[name], left, right)
		case name == "||" && l.ID() == arrow.LIST && r.ID() == arrow.LIST:
			return b.concatenate(left, right)
		case name != "||", l.ID() == arrow.LIST, r.ID() == arrow.LIST:
		case sqltype.IsFloat(l), sqltype.IsFloat(r), sqltype.IsNumber(l) && sqltype.IsNumber(r):
			return b.call(name, b.text(left), b.text(right))
		case isPrinted(l) && isPrinted(r) && b.report.FollowsDuckDB():
			return b.call(name, b.text(left), b.text(right))
		}
		return nil
	})
}

// isPrinted reports whether || takes the text of a type that has no || of its own.
func isPrinted(dt arrow.DataType) bool {
	switch dt.ID() {
	case arrow.BOOL, arrow.DATE32, arrow.TIME64, arrow.TIMESTAMP, arrow.INTERVAL_MONTH_DAY_NANO:
		return true
	}
	return sqltype.IsNumber(dt)
}

// concatenate joins two lists, and is NULL if either is.
func (b *Binder) concatenate(left, right planner.Expr) planner.Expr {
	shared := b.types.Let()
	left, right = shared.Share(left, 2), shared.Share(right, 2)
	both := b.step(func() (planner.Expr, error) { return b.types.Operators.Concatenate(left, right, b.location) })
	return shared.Around(typecheck.NullWith(typecheck.NullWith(both, left), right))
}

func (b *Binder) mayBePath(key planner.Expr) bool {
	text, known := b.constant(key)
	return isText(key) && !known || strings.HasPrefix(text, "$") || strings.HasPrefix(text, "/")
}

// LikePattern returns the pattern of a LIKE without ESCAPE. DuckDB has no default escape character.
func (b *Binder) LikePattern(pattern planner.Expr) (planner.Expr, error) {
	if text, known := b.constant(pattern); known && !strings.Contains(text, `\`) || !b.report.Follows(semantics.NoLikeEscape) {
		return pattern, nil
	}
	return b.lower(func() planner.Expr { return b.call("replace", pattern, quoted(`\`), quoted(`\\`)) })
}
