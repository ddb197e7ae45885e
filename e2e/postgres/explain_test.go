package postgres

import (
	"encoding/json"
	"encoding/xml"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"skein/e2e/internal/harness"
)

func explain(t *testing.T, conn *pgx.Conn, rest string) string {
	t.Helper()
	rows, err := query(t, conn, "EXPLAIN "+rest)
	harness.NoError(t, err)
	return strings.Join(rows, "\n")
}

// total adds up a figure over the lines of a plan.
func total(plan, label string) (sum int) {
	for _, match := range regexp.MustCompile(label+`=(\d+)`).FindAllStringSubmatch(plan, -1) {
		n, _ := strconv.Atoi(match[1]) // It has only digits.
		sum += n
	}
	return sum
}

func TestExplainOptions(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE notes AS SELECT n, md5(n::text) AS body FROM generate_series(1, 50000) n")
	const scan = `SELECT sum(length(body)) FROM notes WHERE body <> '<&">'`
	cold, warm := explain(t, conn, "(ANALYZE, BUFFERS) "+scan), explain(t, conn, "(ANALYZE, BUFFERS) "+scan)
	if total(cold, " read") == 0 || total(warm, " read") != 0 || total(warm, "shared hit") == 0 {
		t.Errorf("the first scan must read from the store, and the second from the cache:\n%s\n%s", cold, warm)
	}
	if plan := explain(t, conn, "(ANALYZE) "+scan) + explain(t, conn, "(BUFFERS) "+scan); strings.Contains(plan, "Buffers") {
		t.Errorf("the figures need both options:\n%s", plan)
	}

	const all = "ANALYZE, VERBOSE, COSTS, TIMING, SUMMARY, BUFFERS, SETTINGS, WAL, SERIALIZE none"
	mustExec(t, conn, "SET search_path = public", "SET application_name = 'no matter'")
	plan := explain(t, conn, "("+all+") INSERT INTO notes VALUES (0, '')")
	if !strings.Contains(plan, "\nWAL: not measured\nSettings: search_path = 'public'\n") {
		t.Errorf("the plan is\n%s", plan)
	}
	var fields struct{ Settings map[string]string }
	plan = explain(t, conn, "("+all+", FORMAT JSON) "+scan)
	if harness.NoError(t, json.Unmarshal([]byte(plan), &fields)); fields.Settings["search_path"] != "public" || !strings.Contains(plan, `"shared_hit"`) {
		t.Errorf("the plan is\n%s", plan)
	}
	var tree struct {
		Rows  int    `xml:"Query>Plan>Actual-Rows"`
		Input string `xml:"Query>Plan>Plans>Plan>Node-Type"`
	}
	plan = explain(t, conn, "("+all+", FORMAT XML) "+scan)
	if harness.NoError(t, xml.Unmarshal([]byte(plan), &tree)); tree.Rows != 1 || tree.Input == "" || !strings.Contains(plan, "<Node-Type>TabletScan<") {
		t.Errorf("the plan is\n%s", plan)
	}
	if plan = explain(t, conn, "(FORMAT YAML) DELETE FROM notes"); !strings.HasPrefix(plan, "- Plan:\n    Node Type: \"DELETE\"\n") {
		t.Errorf("the plan is\n%s", plan)
	}
	_, err := query(t, conn, "EXPLAIN (WAL) "+scan)
	expectCode(t, err, "22023")
}
