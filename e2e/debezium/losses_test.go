package debezium

import (
	"cmp"
	"strconv"
	"testing"

	"skein/e2e/internal/scratchpg"
)

// losses are values that the connector changes before they reach Kafka, as docs/clients/consume-formats.md lists them.
var losses = []struct {
	column, definition, value string
	copy                      string // the column's type in Skein, if it differs
	usual, lossless           string // what arrives through the connectors "envelope" and "lossless"
}{
	{column: "defaulted", definition: "integer DEFAULT 7", value: "NULL", usual: "7", lossless: "NULL"},
	{column: "floats", definition: "float8[]", value: "(SELECT array_agg(random()) FROM generate_series(1, 1000))", usual: "NULL", lossless: "NULL"},
	{column: "nan", definition: "numeric", value: "'NaN'", copy: "text", usual: "NULL", lossless: "NAN"},
	{column: "months", definition: "interval", value: "'1 month 2 days'", usual: "778:30:00", lossless: "1 mon 2 days"},
	{column: "bits", definition: "bit(16)", value: "B'0000000100000010'", copy: "bytea", usual: `\x0201`, lossless: `\x0201`},
	{column: "booleans", definition: "boolean[]", value: "(SELECT array_agg(random() < 0.5) FROM generate_series(1, 50000))", usual: "NULL", lossless: "NULL"},
	{column: "matrix", definition: "integer[]", value: "'{{1,2},{3,4}}'", usual: "{NULL,NULL}", lossless: "{NULL,NULL}"},
	{column: "zoned", definition: "timetz", value: "'12:00+02'", copy: "text", usual: "10:00:00Z", lossless: "10:00:00Z"},
}

func testLosses(t *testing.T, p *pipeline) {
	original, copied := table{name: "losses", key: id}, table{name: "losses", key: id}
	values := "1"
	for _, loss := range losses {
		original.columns = append(original.columns, column{name: loss.column, definition: loss.definition})
		copied.columns = append(copied.columns, column{name: loss.column, definition: cmp.Or(loss.copy, loss.definition)})
		values += ", " + loss.value
	}
	p.SQL(original.create(), "INSERT INTO losses VALUES ("+values+")", "UPDATE losses SET id = id")
	p.awaitSent(t)
	arrived := func(connector string) scratchpg.Row {
		r := &replica{schema: "losses_" + connector, connector: connector, flags: "--debezium"}
		r.create(t, p, copied)
		r.consume(t, copied)
		r.expectNoRejects(t, "losses")
		rows := r.sql(t, "TABLE losses")
		if len(rows) != 1 {
			t.Fatalf("%d rows", len(rows))
		}
		return rows[0]
	}
	usual, lossless := arrived("envelope"), arrived("lossless")
	for _, loss := range losses {
		if usual[loss.column] != cell(loss.usual) || lossless[loss.column] != cell(loss.lossless) {
			t.Errorf("%s arrives as %.80s and %.80s, want %s and %s", loss.column, usual[loss.column], lossless[loss.column], loss.usual, loss.lossless)
		}
	}
}

// cell spells a value as a scratchpg.Row does.
func cell(text string) string {
	if text == "NULL" {
		return text
	}
	return strconv.Quote(text)
}
