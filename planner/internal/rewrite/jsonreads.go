package rewrite

import (
	"slices"

	"skein/catalog"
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

// moves reports whether e is a chain of reads that may move to the scan of its documents. Arrays are stored as text,
// so they are parsed only for the rows that remain.
func (r *jsonReads) moves(e logical.Expr) bool {
	document := documentOf(e)
	if document == nil || document == e || logical.Contains(e, logical.ParsesJSONArray) {
		return false
	}
	origin := r.movable(document.Index)
	return origin == storedInTable || origin == behindBarrier && !logical.Contains(e, logical.RunsJSONPath)
}

// replace restates e. A cast stays in its place: it may fail on most of the rows that the query excludes, and deferring an
// error costs hundreds of times as much as parsing a number.
func (r *jsonReads) replace(e logical.Expr) logical.Expr {
	if r.moves(e) {
		return r.column(e)
	}
	if c, ok := e.(*logical.Call); ok && (c.Func == "is null" || c.Func == "is not null") {
		// The kind is NULL where the value is, and is much smaller.
		if kind := (&logical.Call{Func: "jsonb_typeof", Args: c.Args, DataType: catalog.Text, Null: true}); r.moves(kind) {
			return &logical.Call{Func: c.Func, Args: []logical.Expr{r.column(kind)}, DataType: c.DataType, Null: c.Null}
		}
	}
	e, _ = logical.RebuildExpr(e, func(operand logical.Expr) (logical.Expr, error) { return r.replace(operand), nil })
	return e
}

// readsJSON reports whether an expression, which may be nil, passes a jsonb column to a function.
func readsJSON(e logical.Expr) bool {
	return logical.Contains(e, func(x logical.Expr) bool {
		c, ok := x.(*logical.Call)
		return ok && slices.ContainsFunc(c.Args, func(arg logical.Expr) bool { return documentOf(arg) != nil })
	})
}
