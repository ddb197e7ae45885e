package cost

import (
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/pathstats"
	"skein/planner/internal/logical"
)

// This file estimates an expression that reads a path of stored documents as if it were a column.

// place is a path of the documents of a jsonb column. The zero value has no statistics.
type place struct {
	paths []pathstats.Path // of the whole column
	keys  []string
}

func (p place) child(keys ...string) place { return place{p.paths, slices.Concat(p.keys, keys)} }

// placeOf returns the place whose values e reads, as JSON or as text, and perhaps casts.
func placeOf(e logical.Expr, columns []Column) place {
	switch e := e.(type) {
	case *logical.Column:
		return columns[e.Index].place
	case *logical.Cast:
		return placeOf(e.Arg, columns)
	case *logical.Call:
		if len(e.Args) < 2 || !coltype.IsJSON(e.Args[0].Type()) {
			return place{}
		}
		if from := placeOf(e.Args[0], columns); from.paths != nil {
			if keys := keysOf(e); keys != nil {
				return from.child(keys...)
			}
		}
	}
	return place{}
}

// keysOf returns the constant keys that a call follows, or nil.
func keysOf(c *logical.Call) (keys []string) {
	if path, ok := logical.QueriedMember(c); ok {
		return keysOfPath(path)
	}
	for _, arg := range c.Args[1:] {
		l, ok := arg.(*logical.Literal)
		if !ok {
			return nil
		}
		parts := l.Parts()
		if parts == nil {
			parts = []*logical.Literal{l}
		}
		for _, part := range parts {
			key, ok := part.Value.(string)
			if !ok {
				return nil
			}
			keys = append(keys, key)
		}
	}
	switch c.Func {
	case "->", "->>", "#>", "#>>", "jsonb_extract_path", "jsonb_extract_path_text":
		return keys
	case "json_extract", "json_extract_string":
		if len(keys) == 1 && strings.HasPrefix(keys[0], "$") {
			return keysOfPath(keys[0])
		}
		return keys
	}
	return nil
}

// keysOfPath splits a path such as $.a."b". For one with other steps, it returns keys that have no statistics.
func keysOfPath(path string) (keys []string) {
	_, steps, _ := strings.Cut(path, "$.")
	for key := range strings.SplitSeq(steps, ".") {
		keys = append(keys, strings.Trim(key, `"`))
	}
	return keys
}

// unseenShare is the share of a path's values that are assumed to be none of its common ones. A sample misses values
// that lie close together.
const unseenShare = 0.005

// column describes the values of the place as those of a type. It returns false if they are unknown.
func (p place) column(dt arrow.DataType) (Column, bool) {
	path := pathstats.Find(p.paths, p.keys)
	if path == nil {
		return Column{}, false
	}
	c := Column{Distinct: max(path.Distinct, 1), NullFraction: clampShare(1 - path.Share + path.Nulls), width: TypeWidth(dt), place: p}
	if coltype.IsJSON(dt) {
		c.NullFraction = clampShare(1 - path.Share)
	}
	for _, v := range path.Common {
		value := literalOf(v.JSON, dt)
		if at := slices.IndexFunc(c.frequent, func(f frequentShare) bool { return f.value == value }); at >= 0 {
			c.frequent[at].share += v.Share * (1 - unseenShare) // such as 1 and "1"
		} else if value != nil {
			c.frequent = append(c.frequent, frequentShare{value, v.Share * (1 - unseenShare)})
		}
	}
	switch {
	case !(path.Min <= path.Max):
	case arrow.IsInteger(dt.ID()) && path.Min > math.MinInt64 && path.Max < math.MaxInt64:
		c.min, c.max = int64(path.Min), int64(path.Max)
	case arrow.IsFloating(dt.ID()) || arrow.IsDecimal(dt.ID()) || coltype.IsNumeric(dt):
		c.min, c.max = path.Min, path.Max
	}
	return c, true
}

// literalOf converts a JSON scalar to the literal form of a type. It returns nil if it cannot.
func literalOf(scalar string, dt arrow.DataType) any {
	if coltype.IsJSON(dt) {
		return scalar
	}
	text := scalar
	if strings.HasPrefix(scalar, `"`) && json.Unmarshal([]byte(scalar), &text) != nil {
		return nil
	}
	var value any
	var err error
	switch {
	case dt == catalog.Text:
		value = text
	case arrow.IsInteger(dt.ID()):
		value, err = strconv.ParseInt(text, 10, dt.(arrow.FixedWidthDataType).BitWidth())
	case dt.ID() == arrow.FLOAT64:
		value, err = strconv.ParseFloat(text, 64)
	case dt.ID() == arrow.BOOL:
		value, err = strconv.ParseBool(text)
	}
	if err != nil {
		return nil
	}
	return value
}

// projectedPath returns the statistics of an expression that reads a path.
func projectedPath(e logical.Expr, columns []Column) (Column, bool) {
	c, known := placeOf(e, columns).column(e.Type())
	if coltype.IsJSON(e.Type()) { // A join routes frequent keys by their value, and equal documents can differ in their text.
		c.frequent = nil
	}
	return c, known
}

// pathColumns restates conditions over further columns, one for each path that they read.
type pathColumns struct {
	columns []Column
	added   []*logical.Column
}

func hasPaths(c Column) bool { return c.place.paths != nil }

// selectivityWithPaths is selectivity for columns of which some have documents.
func selectivityWithPaths(cond logical.Expr, columns []Column) float64 {
	p := &pathColumns{columns: slices.Clip(columns)}
	cond = p.restate(cond)
	// Many documents lack a path, but most estimates of a comparison disregard NULLs. So where the condition rejects
	// those rows, they are removed first, and the condition is estimated for the others.
	present, conds := 1.0, logical.Conjuncts(cond)
	for _, c := range p.added {
		if logical.RejectsNulls(conds, c.Index, c.Index+1) {
			present *= p.columns[c.Index].dropNulls()
		}
	}
	return present * selectivity(cond, p.columns)
}

// dropNulls makes a column of pathColumns describe its rows with a value. It returns their share.
func (c *Column) dropNulls() (share float64) {
	share, c.NullFraction = 1-c.NullFraction, 0
	for i := range c.frequent {
		c.frequent[i].share = clampShare(c.frequent[i].share / max(share, math.SmallestNonzeroFloat64))
	}
	return share
}

// columnAt returns the column for the values of a place, or nil if they are unknown.
func (p *pathColumns) columnAt(at place, dt arrow.DataType) logical.Expr {
	for _, c := range p.added {
		known := p.columns[c.Index].place
		if &known.paths[0] == &at.paths[0] && slices.Equal(known.keys, at.keys) && arrow.TypeEqual(c.DataType, dt) {
			return c
		}
	}
	stats, known := at.column(dt)
	if !known {
		return nil
	}
	c := &logical.Column{Index: len(p.columns), DataType: dt, Null: true}
	p.columns, p.added = append(p.columns, stats), append(p.added, c)
	return c
}

func (p *pathColumns) restate(e logical.Expr) logical.Expr {
	if _, plain := e.(*logical.Column); plain {
		return e
	}
	if at := placeOf(e, p.columns); len(at.paths) > 0 {
		if c := p.columnAt(at, e.Type()); c != nil {
			return c
		}
	}
	if c, ok := e.(*logical.Call); ok && len(c.Args) == 2 {
		if test := p.restateTest(c); test != nil {
			return test
		}
	}
	out, _ := logical.RebuildExpr(e, func(operand logical.Expr) (logical.Expr, error) { return p.restate(operand), nil })
	return out
}

// restateTest restates a test for a key or for containment. It returns nil for another call, or without statistics.
func (p *pathColumns) restateTest(c *logical.Call) logical.Expr {
	at := placeOf(c.Args[0], p.columns)
	l, constant := c.Args[1].(*logical.Literal)
	if len(at.paths) == 0 || !constant {
		return nil
	}
	text, _ := l.Value.(string)
	switch c.Func {
	case "?", "jsonb_exists":
		return p.exists(at.child(text))
	case "@>", "jsonb_contains":
		return p.contains(at, text)
	}
	return nil
}

func (p *pathColumns) exists(at place) logical.Expr {
	column := p.columnAt(at, catalog.JSONB)
	if column == nil {
		return nil
	}
	return &logical.Call{Func: "is not null", Args: []logical.Expr{column}, DataType: catalog.Boolean}
}

// contains compares each scalar of a document with the values at its path. It returns nil if the document has an array.
func (p *pathColumns) contains(at place, document string) logical.Expr {
	if !strings.HasPrefix(document, "{") {
		column := p.columnAt(at, catalog.JSONB)
		if column == nil || strings.HasPrefix(document, "[") {
			return nil
		}
		value := &logical.Literal{Value: document, DataType: catalog.JSONB}
		return &logical.Call{Func: "=", Args: []logical.Expr{column, value}, DataType: catalog.Boolean, Null: true}
	}
	var members map[string]json.RawMessage
	if json.Unmarshal([]byte(document), &members) != nil || len(members) == 0 || len(at.keys) > pathstats.MaxDepth {
		return nil
	}
	var tests []logical.Expr
	for _, key := range slices.Sorted(maps.Keys(members)) {
		test := p.contains(at.child(key), string(members[key]))
		if test == nil {
			return nil
		}
		tests = append(tests, test)
	}
	return logical.And(tests...)
}
