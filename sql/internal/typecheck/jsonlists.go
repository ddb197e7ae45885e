package typecheck

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// The empty and the mixed arrays of a JSON file are lists of JSON, which have no common type with other lists. The methods
// in this file give them one.

func isJSONList(e planner.Expr) bool {
	leaf, dims := coltype.Leaf(e.Type())
	return dims > 0 && leaf == catalog.JSON
}

// commonLists converts the lists among some expressions to one type, if one is a list of JSON and another is not. Beside
// only lists of text it becomes such a list, and its strings lose their quotes. Otherwise all become lists of JSON, as in DuckDB.
func (s *Shapes) commonLists(exprs []planner.Expr) (_ []planner.Expr, err error) {
	at := slices.IndexFunc(exprs, isJSONList)
	if at < 0 {
		return exprs, nil
	}
	ofJSON := exprs[at].Type()
	_, depth := coltype.Leaf(ofJSON)
	var to arrow.DataType
	for _, e := range exprs {
		switch leaf, dims := coltype.Leaf(e.Type()); {
		case dims < depth || coltype.IsJSON(leaf):
		case dims == depth && sqltype.IsText(leaf) && to != ofJSON:
			to = coltype.ArrayOf(catalog.Text, depth)
		default:
			to = ofJSON
		}
	}
	if to == nil || !s.convertsList(exprs[at]) {
		return exprs, nil
	}
	exprs = slices.Clone(exprs)
	for i := 0; i < len(exprs) && err == nil; i++ {
		_, dims := coltype.Leaf(exprs[i].Type())
		if dims >= depth && isJSONList(exprs[i]) != (to == ofJSON) {
			exprs[i], err = s.Parse(exprs[i], to)
		}
	}
	return exprs, err
}

// convertsList reports whether these rules apply to a list of JSON.
func (s *Shapes) convertsList(e planner.Expr) bool { return s.Of(e).IsDocument() || s.knowsMaps() }

// listArguments returns the arguments with which a call on a list of JSON resolves, or nil. They are those of commonLists,
// or have JSON in place of an element of another type than text.
func (s *Shapes) listArguments(args []planner.Expr, resolve func([]planner.Expr) (exec.Signature, error)) []planner.Expr {
	at := slices.IndexFunc(args, isJSONList)
	if at < 0 || !s.convertsList(args[at]) {
		return nil
	}
	cast, err := s.commonLists(args)
	if err == nil && slices.Equal(cast, args) && len(args) == 2 {
		element := args[1-at]
		isTextual := IsUntyped(element) || sqltype.IsText(element.Type()) || coltype.IsJSON(element.Type())
		if !isTextual && element.Type().ID() != arrow.LIST {
			cast = slices.Clone(args)
			cast[1-at], err = s.document(element)
		}
	}
	if err == nil {
		_, err = resolve(cast)
	}
	if err != nil {
		return nil
	}
	return cast
}
