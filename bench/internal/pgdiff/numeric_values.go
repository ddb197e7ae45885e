package pgdiff

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

const numericRows = 300

const numericTable = `CREATE TABLE numbers (id integer PRIMARY KEY, plain numeric, other numeric, price numeric,
	short numeric(12,2), long numeric(30,10), full38 numeric(38,19), wide numeric(60,25), small smallint, whole integer, big bigint,
	float float8, single real, items numeric[], doc jsonb, moment timestamp)`

// edgeNumbers lie where a scale, an encoding or a key changes.
var edgeNumbers = list("0¦0.0¦0.000¦1¦1.0¦1.00¦-1¦2¦0.5¦-2.5¦0.9¦1.1¦10¦100.0¦0.001¦9999¦10000¦99.995¦0.9999999999999999¦" +
	"1.00000000000000000001¦144115188075855871¦144115188075855872¦9223372036854775808¦9999999999999999999.9999999999999999999¦" +
	"99999999999999999999999999999999999999¦1e19¦1e38¦-1e100¦1e-19¦1e-32¦1e-100")

// randomNumber has at most so many digits before the point, and exactly so many after it.
func randomNumber(r *rand.Rand, whole, places int) string {
	digits := func(n int) string {
		text := make([]byte, n)
		for i := range text {
			text[i] = "001234567899"[r.IntN(12)]
		}
		return string(text)
	}
	before := cmp.Or(strings.TrimLeft(digits(r.IntN(whole+1)), "0"), "0")
	return pick(r, list("¦¦¦-")) + strings.TrimSuffix(before+"."+digits(places), ".")
}

func finiteNumber(r *rand.Rand) string {
	if r.IntN(4) == 0 {
		return pick(r, edgeNumbers)
	}
	size := []int{2, 3, 4, 6, 10, 20, 45}[r.IntN(7)]
	return randomNumber(r, size, r.IntN(size+1))
}

func anyNumber(r *rand.Rand) string {
	if r.IntN(30) == 0 {
		return pick(r, list("NaN¦Infinity¦-Infinity"))
	}
	return finiteNumber(r)
}

func numericConstant(r *rand.Rand) string {
	text := anyNumber(r)
	if strings.ContainsAny(text, ".e") && r.IntN(5) > 0 {
		return "(" + text + ")"
	}
	return quote(text) + "::numeric"
}

// numericInsert returns the statement that fills numericTable.
func numericInsert(r *rand.Rand) string {
	rows := make([]string, numericRows)
	for id := range rows {
		moment := time.UnixMicro(r.Int64N(4e15) - 1e15).UTC().Format("2006-01-02 15:04:05.999999")
		if r.IntN(50) == 0 {
			moment = "infinity"
		}
		row := []string{
			anyNumber(r), anyNumber(r), randomNumber(r, 4, 2),
			randomNumber(r, 9, 3), randomNumber(r, 20, r.IntN(11)), randomNumber(r, 19, r.IntN(20)), randomNumber(r, 34, r.IntN(30)),
			randomNumber(r, 2, 0), randomNumber(r, 9, 0), randomNumber(r, 18, 0), anyNumber(r), randomNumber(r, 5, 3),
			"{" + anyNumber(r) + "," + anyNumber(r) + "}", `{"k": ` + finiteNumber(r) + "}", moment,
		}
		for i := range row {
			if row[i] = quote(row[i]); r.IntN(30) == 0 {
				row[i] = "NULL"
			}
		}
		rows[id] = fmt.Sprintf("(%d, %s)", id, strings.Join(row, ", "))
	}
	return "INSERT INTO numbers VALUES " + strings.Join(rows, ", ")
}
