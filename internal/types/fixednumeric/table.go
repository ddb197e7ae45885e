package fixednumeric

import (
	"regexp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// The meta group's state machine calls the functions in this file, so a change of their results needs a gate.

// IsMarked reports whether a column is a decimal that was declared as plain NUMERIC.
func IsMarked(c catalog.Column) bool {
	leaf, _ := coltype.Leaf(c.Type)
	return c.Declared.Plain && leaf.ID() == arrow.DECIMAL128
}

// IsPlain reports whether a column of an earlier release stands for plain NUMERIC. Releases 0.3 and 0.4 recorded no
// declarations, so each of their DECIMAL(38,19) does.
func IsPlain(c catalog.Column) bool {
	leaf, _ := coltype.Leaf(c.Type)
	return IsMarked(c) || !c.Declared.Precise && Trims(leaf) && SameKeys(leaf)
}

// Column returns a decimal column as a numeric one.
func Column(c catalog.Column) catalog.Column {
	// A replica may have stored the missing value as a decimal, and all replicas must read the same.
	if leaf, _ := coltype.Leaf(c.Type); Trims(leaf) {
		c.Default, c.Missing = trimmed(c.Default), trimmed(c.Missing)
	}
	if written := c.WrittenDefault; written != "" && trimmed(written) == c.Default {
		c.WrittenDefault = ""
		if written != c.Default {
			c.SetDefault(written) // New rows get the scale that was written.
		}
	}
	c.Type, c.Domain = NumericType(c.Type), Domain(c.Domain)
	return c
}

// A stored array constant has the form array[1.50, null]::decimal(3,2)[].
var (
	arrayEnd     = regexp.MustCompile(`\]::decimal\(\d+,\d+\)(\[\])+`)
	arrayText    = regexp.MustCompile(`^\{([-\d.,]|null)*\}$`)
	arrayElement = regexp.MustCompile(`[-\d.]+`)
)

// trimmed removes the trailing zeros of a constant number or array. It returns other SQL as it is.
func trimmed(sql string) string {
	if text := strings.NewReplacer("array[", "{", ", ", ",").Replace(arrayEnd.ReplaceAllString(sql, "}")); arrayText.MatchString(text) {
		return sqllex.QuoteString(arrayElement.ReplaceAllStringFunc(text, trimmed))
	}
	if v, err := numeric.Parse([]byte(sql)); err == nil && v.IsFinite() {
		return v.Trim().String()
	}
	return sql
}

// Domain returns a domain of plain NUMERIC with a numeric base. It returns any other object, and nil, as it is.
func Domain(o *catalog.Object) *catalog.Object {
	if o == nil || o.Domain == nil || !IsPlain(o.Domain.Base) {
		return o
	}
	t := o.DomainTable()
	t.Columns[0] = Column(t.Columns[0])
	return o.WithDomainTable(t)
}

// Table converts the plain columns of a table or materialized view, where the stored rows allow it.
// It returns t itself if there are none.
func Table(t *catalog.Table, plain func(catalog.Column) bool) *catalog.Table {
	if t.Mirror != "" || t.StateOf != 0 { // The mirror or the next refresh chooses the types.
		return t
	}
	out := t
	for i, c := range t.Columns {
		inKey := slices.Contains(t.PrimaryKey, i) || slices.Contains(t.Partitioning.Columns, i)
		if !plain(c) || inKey && !SameKeys(c.Type) {
			continue
		}
		if out == t {
			out = new(*t)
			out.Columns = slices.Clone(t.Columns)
		}
		out.Columns[i] = Column(c)
	}
	return out
}

// History gives the former definitions of a converted table its numerics, because one chunk serves reads of all times.
// It also converts the plain columns that were dropped. It returns h itself if nothing changes.
func History(h *catalog.History, t *catalog.Table, plain func(catalog.Column) bool) *catalog.History {
	numerics := map[int]bool{}
	for i, c := range t.Columns {
		numerics[t.ColumnID(i)] = coltype.HasNumeric(c.Type)
	}
	for _, d := range h.DroppedColumns(t) {
		numerics[d.Column.ID] = plain(d.Column)
	}
	out, next := h, h.OrEmpty()
	next.Former = slices.Clone(next.Former)
	for k := range next.Former {
		former := catalog.Table{Columns: slices.Clone(next.Former[k].Columns)}
		for i, c := range former.Columns {
			if numerics[former.ColumnID(i)] && !coltype.HasNumeric(c.Type) {
				former.Columns[i] = Column(c)
				next.Former[k].Columns, out = former.Columns, &next
			}
		}
	}
	return out
}
