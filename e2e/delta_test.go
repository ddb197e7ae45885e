package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/files/lake/laketest"
	"skein/internal/files/s3test"
)

// TestDelta reads a table in S3. The tests in e2e/lake read the tables of other writers.
func TestDelta(t *testing.T) {
	t.Parallel()
	s3, folder := s3test.Start(t), t.TempDir()
	putIn(t, folder)("skein.yaml", fmt.Appendf(nil, "file_roots: [s3://%s/lake]\ns3_endpoint: %s\ns3_access_key_id: %s\ns3_secret_access_key: %s\n",
		s3test.Bucket, s3.URL, s3test.AccessKeyID, s3test.SecretAccessKey))
	f := harness.StartCluster(t, "--config", filepath.Join(folder, "skein.yaml"))
	f.AwaitAll()
	q := fileQueries{t, harness.Dial(t, f.Flights[0])}
	version := 0
	commit := func(actions ...string) {
		s3.Put(fmt.Sprintf("lake/t/_delta_log/%020d.json", version), []byte(strings.Join(actions, "\n")))
		version++
	}
	const add = `{"add": {"path": %q, "partitionValues": {"k": "%d"}, "deletionVector": %s}}`
	harness.MustExec(t, q.c, "COPY (SELECT generate_series(0, 9) n) TO 't/a b.parquet'")
	harness.MustExec(t, q.c, "COPY (SELECT 100 n) TO 'shared.parquet'")
	commit(`{"protocol": {"minReaderVersion": 3, "readerFeatures": ["deletionVectors"]}}`,
		fmt.Sprintf(`{"metaData": {"format": {"provider": "parquet"}, "partitionColumns": ["k"], "schemaString": %q}}`,
			`{"type": "struct", "fields": [{"name": "k", "type": "short"}, {"name": "n", "type": "long"}]}`))
	harness.MustExec(t, q.c, "CREATE VIEW v AS SELECT * FROM read_delta('t')")
	q.expect("SELECT count(*) FROM v", "0")

	commit(fmt.Sprintf(add, "a%20b.parquet", 1, "null"), fmt.Sprintf(add, "s3a://"+s3test.Bucket+"/lake/shared.parquet", 2, "null"))
	vector := laketest.Vector(0, 9)
	s3.Put("lake/t/v.bin", append([]byte{1}, laketest.Frame(vector)...))
	commit(`{"remove": {"path": "a%20b.parquet"}}`, fmt.Sprintf(add, "a%20b.parquet", 1,
		fmt.Sprintf(`{"storageType": "p", "pathOrInlineDv": "s3://%s/lake/t/v.bin", "offset": 1, "sizeInBytes": %d, "cardinality": 2}`, s3test.Bucket, len(vector))))
	q.expect("SELECT k, count(*), min(n), max(n) FROM v GROUP BY k ORDER BY k", "1,8,1,8 2,1,100,100")
	q.expect("SELECT * FROM read_delta('t', version => 1) EXCEPT SELECT * FROM read_delta('t') ORDER BY 2", "1,0 1,9")
	q.shows("EXPLAIN SELECT n FROM v WHERE k = 2", "read_delta('t') version 2", "files: 1 read, 1 pruned")
	q.fails("SELECT * FROM read_parquet('t')", "0A000", "Delta")

	s3.Requests()
	q.expect("SELECT count(*) FROM v WHERE k = 2", "1")
	for _, r := range s3.Requests() {
		if strings.Contains(r, "b.parquet") || strings.Contains(r, "0.json") {
			t.Errorf("a pruned file or a known commit was requested: %s", r)
		}
	}

	// A statement looks for the current version once, however often it names the table.
	listings := func(query string) int {
		q.expect(query, "9")
		return strings.Count(strings.Join(s3.Requests(), " "), "_last_checkpoint")
	}
	once := listings("SELECT count(*) FROM v")
	if thrice := listings("SELECT count(*) FROM v JOIN delta_scan('t/') USING (n) WHERE n IN (SELECT n FROM v)"); once == 0 || thrice != once {
		t.Errorf("three calls made %d requests for the current version, and one call made %d", thrice, once)
	}
	q.fails("SELECT * FROM read_delta('t', timestamp => '2024-01-01')", "0A000", `no option "timestamp"`)

	harness.MustExec(t, q.c, "REVOKE pg_all_access FROM PUBLIC")
	harness.MustExec(t, q.c, "CREATE ROLE analyst")
	harness.MustExec(t, q.c, "GRANT SELECT ON v TO analyst")
	harness.MustExec(t, q.c, "SET ROLE analyst")
	q.fails("SELECT * FROM read_delta('t')", "42501", "permission denied")
	q.fails("SELECT * FROM read_iceberg('t')", "42501", "permission denied")
	q.expect("SELECT count(*) FROM v", "9")
	harness.MustExec(t, q.c, "RESET ROLE")

	commit(fmt.Sprintf(add, "../../outside.parquet", 3, "null"))
	q.expect("SELECT n FROM v WHERE k = 2", "100")
	q.fails("SELECT count(*) FROM v", "42501", "file_roots")
}
