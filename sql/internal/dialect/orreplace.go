package dialect

import (
	"slices"
	"strings"
)

// explainWords are the tokens that may precede the statement that EXPLAIN shows.
var explainWords = strings.Fields("explain ( ) , analyze analyse verbose costs timing summary format text json on off true false 0 1")

// persistenceWords are the tokens that may stand between CREATE and TABLE.
var persistenceWords = strings.Fields("local global temp temporary unlogged")

// orReplace rewrites
//
//	[EXPLAIN ...] CREATE OR REPLACE TABLE    [EXPLAIN ...] CREATE TABLE
func orReplace(c cursor) (Form, []Edit) {
	for slices.Contains(explainWords, c.word()) {
		c.next()
	}
	if c.word() != "create" || c.next() != "or" {
		return Plain, nil
	}
	e := Edit{From: c.Start, Text: " "}
	if c.next() != "replace" {
		return Plain, nil
	}
	e.To = c.End()
	for slices.Contains(persistenceWords, c.next()) {
	}
	if c.word() != "table" {
		return Plain, nil
	}
	return ReplaceTable, []Edit{e}
}
