package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/planner/internal/logical"
)

// This file finds the parts of expressions that readJSONEarly moves. Each reads one column, cannot fail, and is NULL where
// that column is, so it may run for further rows and below an outer join.

// documentOf returns the column at the start of a chain of JSON reads, which may be empty, or nil.
func documentOf(e logical.Expr) *logical.Column {
	if c, ok := e.(*logical.Call); ok && logical.IsJSONRead(c) {
		return documentOf(c.Args[0])
	}
	if c, ok := e.(*logical.Column); ok && c.DataType == catalog.JSONB {
		return c
	}
	return nil
}

// jsonReads collects the reads in expressions over some columns. It replaces them by further columns after those.
type jsonReads struct {
	width int
	// movable reports whether a column has stored documents, and what lies on the way to their scan.
	movable func(column int) jsonOrigin
	reads   []logical.Expr
}

func (r *jsonReads) column(read logical.Expr) logical.Expr {
	at := indexOfRead(r.reads, read)
	if at < 0 {
		at, r.reads = len(r.reads), append(r.reads, read)
	}
	return &logical.Column{Index: r.width + at, Name: jsonReadName, DataType: read.Type(), Null: read.Nullable()}
}

// indexOfRead is indexOf that also compares nullability, which an outer join may have changed for one of two equal reads.
func indexOfRead(reads []logical.Expr, read logical.Expr) int {
	return slices.IndexFunc(reads, func(e logical.Expr) bool { return e.Nullable() == read.Nullable() && logical.EqualExpr(e, read) })
}

// originOf returns the origin of the documents that e reads, if it is a chain of reads that may move there.
func (r *jsonReads) originOf(e logical.Expr) jsonOrigin {
	document := documentOf(e)
	if document == nil || document == e {
		return notStored
	}
	origin := r.movable(document.Index)
	if origin == behindBarrier && logical.Contains(e, logical.RunsJSONPath) {
		return notStored
	}
	return origin
}

// replace restates e. guarded says that other parts of the expression may keep rows away from e.
func (r *jsonReads) replace(e logical.Expr, guarded bool) logical.Expr {
	if r.originOf(e) != notStored {
		return r.column(e)
	}
	// A cast moves too, so that the scan reads numbers. A guard suggests that many rows fail, and deferred errors are slow.
	movesCast := func(operand logical.Expr) bool {
		return !guarded && isJSONScalarType(e.Type()) && r.originOf(operand) == storedInTable
	}
	switch e := e.(type) {
	case *logical.Cast:
		if movesCast(e.Arg) && e.Nullable() && logical.CanFail(e) {
			return logical.UnlessError(r.column(logical.OrNull(e)), r.column(logical.ErrorOf(e)))
		}
	case *logical.Case:
		guarded = true
	case *logical.Call:
		switch e.Func {
		case "and", "or":
			guarded = true
		case "try_cast":
			if movesCast(e.Args[0]) {
				return r.column(e)
			}
		case logical.OrNullFunc, logical.ErrorOfFunc:
			if cast, ok := e.Args[0].(*logical.Cast); ok && r.originOf(cast.Arg) == storedInTable {
				return r.column(e)
			}
		case "is null", "is not null": // The kind is NULL where the value is, and is much smaller.
			kind := &logical.Call{Func: "jsonb_typeof", Args: e.Args, DataType: catalog.Text, Null: true}
			if r.originOf(kind) != notStored {
				return &logical.Call{Func: e.Func, Args: []logical.Expr{r.column(kind)}, DataType: e.DataType, Null: e.Null}
			}
		}
	}
	e, _ = logical.RebuildExpr(e, func(operand logical.Expr) (logical.Expr, error) { return r.replace(operand, guarded), nil })
	return e
}

func isJSONScalarType(dt arrow.DataType) bool {
	id := dt.ID()
	return arrow.IsInteger(id) || arrow.IsFloating(id) || arrow.IsDecimal(id) || coltype.IsNumeric(dt) || id == arrow.BOOL
}

// readsJSON reports whether an expression, which may be nil, passes a jsonb column to a function.
func readsJSON(e logical.Expr) bool {
	return logical.Contains(e, func(x logical.Expr) bool {
		c, ok := x.(*logical.Call)
		return ok && slices.ContainsFunc(c.Args, func(arg logical.Expr) bool { return documentOf(arg) != nil })
	})
}
