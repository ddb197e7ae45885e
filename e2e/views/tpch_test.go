package views

import (
	"fmt"
	"os"
	"regexp"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// tpchTables make rows from a number i, with the values that the queries ask for. #n is a random number below n.
var tpchTables = []struct {
	name, key string
	rows      int
	values    string
}{
	{"region", "", 4, "i, (ARRAY['EUROPE', 'ASIA', 'AMERICA', 'MIDDLE EAST'])[i + 1], ''"},
	{"nation", "", 6, "i, (ARRAY['FRANCE', 'GERMANY', 'INDIA', 'BRAZIL', 'CANADA', 'SAUDI ARABIA'])[i + 1], (ARRAY[0, 0, 1, 2, 2, 3])[i + 1], ''"},
	{"part", "p_partkey", 120, `i, (ARRAY['forest green', 'red'])[#2 + 1], 'maker', (ARRAY['Brand#' || 12, 'Brand#' || 23])[#2 + 1],
		(ARRAY['ECONOMY ANODIZED STEEL', 'PROMO BRASS'])[#2 + 1], (ARRAY[3, 15])[#2 + 1], (ARRAY['SM BOX', 'MED BOX'])[#2 + 1], #999, ''`},
	{"supplier", "s_suppkey", 24, "i, 'supplier ' || i, '', i % 6, '', #9999, CASE #9 WHEN 0 THEN 'Customer Complaints' ELSE '' END"},
	{"partsupp", "ps_partkey", 480, "i % 120, (i + i / 120) % 24, #999, #999, ''"},
	{"customer", "c_custkey", 120, "i, 'customer ' || i, '', #6, (ARRAY['13', '31', '10'])[#3 + 1], #9999, (ARRAY['BUILDING', 'MACHINERY'])[#2 + 1], ''"},
	{"orders", "o_orderkey", 600, `i, #90, (ARRAY['F', 'O'])[#2 + 1], #9999999, DATE '1993-01-01' + 2 * i, (ARRAY['1-URGENT', '5-LOW'])[#2 + 1], '', 0,
		CASE #9 WHEN 0 THEN 'special requests' ELSE '' END`},
	{"lineitem", "l_orderkey + l_linenumber", 2400, `i / 4, i * 7 % 120, (i * 7 + #4) % 24, i % 4, #99 + 1, #9999999, #10 * 0.01, #8 * 0.01,
		(ARRAY['R', 'N'])[#2 + 1], 'F', DATE '1993-01-01' + i / 2 + #120, DATE '1993-02-01' + i / 2 + #90, DATE '1993-02-01' + i / 2 + #90,
		'DELIVER IN PERSON', (ARRAY['AIR', 'MAIL'])[#2 + 1], ''`},
}

// fillTPCH inserts the rows that a table lacks. Their values depend on the round.
func fillTPCH(table, round int) string {
	t, draws := tpchTables[table], 0
	values := regexp.MustCompile(`#\d+`).ReplaceAllStringFunc(t.values, func(bound string) string {
		draws++
		return fmt.Sprintf("abs(hashtext(i || ' %d %d') %% %s)", round, draws, bound[1:])
	})
	return fmt.Sprintf("INSERT INTO %s SELECT %s FROM generate_series(0, %d) g(i) ON CONFLICT DO NOTHING", t.name, values, t.rows-1)
}

func TestTPCHQueriesAreMaintained(t *testing.T) {
	t.Parallel()
	s, rounds := session{harness.Dial(t, startNode(t).address)}, 4
	if testtier.Reduced(t) {
		rounds = 1
	}
	read := func(name string) string {
		text, err := os.ReadFile("../../bench/tpch/" + name + ".sql")
		harness.NoError(t, err)
		return string(text)
	}
	harness.NoError(t, s.exec(read("schema")))
	for table := range tpchTables {
		harness.NoError(t, s.exec(fillTPCH(table, 0)))
	}
	var views []string
	for i := range 22 {
		views = append(views, fmt.Sprintf("q%02d", i+1))
		harness.NoError(t, s.exec("CREATE MATERIALIZED VIEW "+views[i]+" WITH (refresh = 'incremental') AS "+read("queries/"+views[i])))
	}
	for round := 1; round <= rounds; round++ {
		for i, table := range tpchTables {
			if table.key != "" {
				remove := fmt.Sprintf("DELETE FROM %s WHERE (%s) %% 17 = ", table.name, table.key)
				harness.NoError(t, s.exec(fmt.Sprint(remove, round, ";", fillTPCH(i, round), ";", remove, round+8)))
			}
		}
		for _, view := range views {
			harness.NoError(t, s.exec("REFRESH MATERIALIZED VIEW "+view))
			o, err := s.observe(view)
			harness.NoError(t, err)
			if err := s.compare(o, read("queries/"+view)); err != nil || o.mode != "incremental" || len(o.rows) == 0 {
				t.Errorf("round %d: %s has %d rows and the mode %s %s: %v", round, view, len(o.rows), o.mode, o.reason, err)
			}
		}
	}
}
