package sorting

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"skein/internal/testing/testtier"
)

// tenantKinds turn the number # into a tenant. All keep the order of the numbers.
var tenantKinds = []struct{ name, of string }{
	{"uuid", "(repeat((#)::text, 32))::uuid"},
	{"int", "(#)::int"},
	{"text", "repeat('https://example.com/', 4) || repeat(((#) / 3)::text, 20) || (#)::text"},
}

// TestScansAlongTheKeyReadFewBlocks has two runs and a tail of later rows. Each of five tenants, and NULL, fills about 16 blocks.
func TestScansAlongTheKeyReadFewBlocks(t *testing.T) {
	t.Setenv("GOMAXPROCS", "1") // Further scanners each read blocks until one has found a bound.
	db := startNode(t, 0)
	for i, kind := range tenantKinds {
		if i > 0 && testtier.Reduced(t) {
			break
		}
		db.must("CREATE TABLE t (tenant " + kind.name + ", ts bigint NOT NULL, n bigint, note text) " +
			"PARTITION BY RANGE (n) WITH (splits = '200000')")
		rows := "INSERT INTO t SELECT " + strings.ReplaceAll(kind.of, "#", "nullif(i % 6, 0)") + ", i / 12, i, 'note ' || i % 1000 FROM "
		db.must(rows + "range(400000) r(i)")
		const sample = "SELECT n FROM t TABLESAMPLE BERNOULLI (1) REPEATABLE (7) ORDER BY tenant LIMIT 100"
		unsorted := db.must(sample)
		db.must("ALTER TABLE t SET (sort_key = 'tenant, ts')")
		db.must("VACUUM t")
		db.expect(sample, unsorted)
		db.must(rows + "range(400000, 404000) r(i)")
		tenant := "'" + db.must("SELECT "+strings.ReplaceAll(kind.of, "#", "4")) + "'"
		db.readsFewBlocks(tenant)
		db.randomTopK(tenant)
		db.must("DROP TABLE t")
	}
}

func (s *session) blocksRead(query string) (n int) {
	for _, m := range skippedBlocks.FindAllStringSubmatch(s.must("EXPLAIN ANALYZE "+query), -1) {
		skipped, _ := strconv.Atoi(m[1])
		all, _ := strconv.Atoi(m[2])
		n += all - skipped
	}
	return n
}

// topK returns a query, after comparing its rows with those of a form by which the scan can skip nothing.
func (s *session) topK(where, order string, limit int) string {
	s.t.Helper()
	query := fmt.Sprintf("SELECT n, note FROM t WHERE %s ORDER BY %s LIMIT %d", where, order, limit)
	s.expect(query, s.must(fmt.Sprintf("SELECT n, note FROM t WHERE (%s)::int > n - n ORDER BY n - n, %s LIMIT %d", where, order, limit)))
	return query
}

func (s *session) readsFewBlocks(tenant string) {
	for _, c := range []struct {
		where, order string
		most         int
	}{
		{"true", "tenant, ts", 2},
		{"true", "tenant DESC, ts DESC", 3},
		{"true", "tenant DESC NULLS LAST, ts DESC", 5},
		{"true", "tenant, ts DESC", 3},
		{"true", "tenant", 3},
		{"true", "ts DESC", 2},
		{"ts < 33000", "ts DESC", 12},
		{"tenant = #", "ts DESC", 3},
		{"tenant = # AND ts < 25000", "ts DESC", 4},
		{"(tenant, ts) > (#, 9000)", "tenant, ts", 5},
		{"(tenant, ts) < (#, 25000)", "tenant DESC, ts DESC", 5},
		{"tenant = # AND ts BETWEEN 9000 AND 9100", "n + 1", 4},
		{"ts BETWEEN 9000 AND 9100", "n + 1", 14},
		{"tenant = #", "n + 1", 21},
	} {
		query := s.topK(strings.ReplaceAll(c.where, "#", tenant), c.order, 20)
		if n := s.blocksRead(query); n == 0 || n > c.most {
			s.t.Errorf("%s reads %d blocks, want up to %d", query, n, c.most)
		}
	}
}

func (s *session) randomTopK(tenant string) {
	rng := rand.New(rand.NewPCG(1, uint64(len(tenant))))
	oneOf := func(choices ...string) string { return choices[rng.IntN(len(choices))] }
	s.must("DELETE FROM t WHERE ts < 100 OR n % 11 = 0")
	for range 16 {
		op, ts := oneOf("<", "<=", "=", "<>", ">=", ">"), strconv.Itoa(rng.IntN(34_000))
		where := oneOf("true", "tenant "+op+" #", "(tenant, ts) "+op+" (#, "+ts+")", "tenant IS NULL OR tenant "+op+" #", "ts "+op+" "+ts)
		keys := strings.Fields(oneOf("tenant", "tenant ts", "tenant ts n", "ts tenant", "tenant note", "note ts", "n%7 ts"))
		for i := range keys {
			keys[i] += oneOf("", " DESC") + oneOf("", " NULLS FIRST", " NULLS LAST")
		}
		s.topK(strings.ReplaceAll(where, "#", tenant), strings.Join(keys, ", "), []int{1, 30, 5000}[rng.IntN(3)])
	}
}
