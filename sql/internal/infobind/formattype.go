package infobind

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
	"skein/internal/types/pgtypes"
)

// PostgreSQL's type modifier has a length or a precision. Skein's types have two more parameters, which a dump
// must keep. The bits above dimensionsShift count the dimensions after the first, and the modifier of a struct identifies its fields.
const (
	dimensionsShift = 26
	noParameters    = 1<<dimensionsShift - 1
)

// ArrayModifier adds the number of dimensions to the modifier of an array's elements, which may be -1.
func ArrayModifier(element int64, dimensions int) int64 {
	return int64(dimensions-1)<<dimensionsShift | element&noParameters
}

// formatTypeFormula is format_type(oid, modifier) in a PostgreSQL session.
func formatTypeFormula(b *Binder) string {
	modifier := fmt.Sprintf("nullif($2::integer & %d, %[1]d)", noParameters)
	parameters := strings.ReplaceAll(`CASE WHEN $1::oid IN (1042, 1014, 1043, 1015) AND @ >= 4 THEN (@ - 4)::text
		WHEN $1::oid IN (1700, 1231) AND @ >= 4 THEN ((@ - 4) >> 16)::text || ',' || (((@ - 4 + 1024) & 2047) - 1024)::text
		WHEN $1::oid IN (1083, 1183, 1266, 1270, 1114, 1115, 1184, 1185) THEN @::text END`, "@", modifier)
	fields := "" // An interval has no dimensions in its modifier, because its fields take those bits.
	for _, bits := range slices.Sorted(maps.Keys(pgtypes.IntervalFields)) {
		fields += fmt.Sprintf(" WHEN %d THEN ' %s'", bits, pgtypes.IntervalFields[bits])
	}
	interval := "WHEN $1::oid = 1186 AND $2::integer >= 0 THEN 'interval' || CASE $2::integer >> 16" + fields +
		" ELSE '' END || coalesce('(' || nullif($2::integer & 65535, 65535)::text || ')', '')"
	// Without a length, the name character would mean character(1).
	const bpchar = " WHEN $1::oid = 1042 AND $2::integer = -1 THEN 'bpchar' WHEN $1::oid = 1014 AND $2::integer = -1 THEN 'bpchar[]'"
	// An unknown regtype prints as its number.
	name := fmt.Sprintf(`regexp_replace(regexp_replace($1::oid::regtype::text, '^[0-9]+$', '???'), '( with(out)? time zone)?(\[\])?$', coalesce('(' || %s || ')', '') || '\&')
		|| repeat('[]', greatest($2::integer >> %d, 0))`, parameters, dimensionsShift)
	c := b.env.Info.Definitions
	if c == nil {
		return "CASE " + interval + bpchar + " ELSE " + name + " END"
	}
	structs, cases := c.StructTypes(), ""
	for _, modifier := range slices.Sorted(maps.Keys(structs)) {
		cases += fmt.Sprintf(" WHEN $2::integer = %d THEN %s", modifier, sqllex.QuoteString(structs[modifier]))
	}
	return "CASE " + interval + bpchar + " WHEN $1::oid NOT IN (2249, 2287) THEN " + name + cases + " WHEN $1::oid = 2249 THEN 'record' WHEN $1::oid = 2287 THEN 'record[]' END"
}
