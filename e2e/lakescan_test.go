package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

// deltaOnS3 is a cluster with the Delta table t, which is partitioned by k and s.
type deltaOnS3 struct {
	fileQueries
	s3      *s3test.Server
	version int
}

func startDeltaOnS3(t *testing.T) *deltaOnS3 {
	s3, folder := s3test.Start(t), t.TempDir()
	s3.PageSize = 1000
	putIn(t, folder)("skein.yaml", fmt.Appendf(nil, "file_roots: [s3://%s]\ns3_endpoint: %s\ns3_access_key_id: %s\ns3_secret_access_key: %s\n",
		s3test.Bucket, s3.URL, s3test.AccessKeyID, s3test.SecretAccessKey))
	f := harness.StartCluster(t, "--config", filepath.Join(folder, "skein.yaml"))
	f.AwaitAll()
	d := &deltaOnS3{fileQueries: fileQueries{t, harness.Dial(t, f.Flights[0])}, s3: s3}
	harness.AwaitNodes(t, d.c, 3)
	d.setColumns("n", "k")
	return d
}

func (d *deltaOnS3) commit(actions ...string) {
	d.s3.Put(fmt.Sprintf("t/_delta_log/%020d.json", d.version), []byte(strings.Join(actions, "\n")))
	d.version++
}

// setColumns gives the table some integer columns, and then the text s.
func (d *deltaOnS3) setColumns(names ...string) {
	fields := ""
	for _, name := range names {
		fields += fmt.Sprintf(`{"name": %q, "type": "long"}, `, name)
	}
	d.commit(`{"protocol": {"minReaderVersion": 1}}`,
		fmt.Sprintf(`{"metaData": {"format": {"provider": "parquet"}, "partitionColumns": ["k", "s"], "schemaString": %q}}`,
			`{"type": "struct", "fields": [`+fields+`{"name": "s", "type": "string"}]}`))
}

// addFiles adds a partition for each k below n. Its file has the two rows of a query.
func (d *deltaOnS3) addFiles(n int, query string) {
	harness.MustExec(d.T, d.c, "COPY ("+query+") TO 'rows.parquet'")
	data := d.s3.Get("rows.parquet")
	var adds []string
	for k := range n {
		d.s3.Put(fmt.Sprintf("t/%d.parquet", k), data)
		adds = append(adds, fmt.Sprintf(`{"add": {"path": "%d.parquet", "size": %d, "partitionValues": {"k": "%[1]d", "s": "s%[1]d"}, "stats": "{\"numRecords\": 2}"}}`, k, len(data)))
	}
	d.commit(adds...)
}

func TestLakeViewsKeepTheirColumns(t *testing.T) {
	t.Parallel()
	d := startDeltaOnS3(t)
	for _, view := range []string{
		"VIEW plain (a, b) AS SELECT * FROM read_delta('t')",
		"VIEW once AS SELECT DISTINCT *, n + 1 AS next FROM read_delta('t')",
		"VIEW shared AS WITH c AS MATERIALIZED (FROM read_delta('t')) SELECT * FROM c UNION SELECT * FROM c",
		"VIEW above AS SELECT * FROM plain WHERE a = 7",
		"VIEW aliased AS SELECT * FROM read_delta('t') t(x)",
		"MATERIALIZED VIEW kept AS SELECT * FROM read_delta('t')",
	} {
		harness.MustExec(t, d.c, "CREATE "+view)
	}
	d.setColumns("added", "n", "k")
	d.addFiles(1, "SELECT generate_series(1, 2) added, 7 n")
	d.expect("TABLE above", "7,0,s0 7,0,s0")
	d.expect("TABLE once", "7,0,s0,8")
	d.expect("TABLE shared", "7,0,s0")
	d.expect("REFRESH MATERIALIZED VIEW kept; TABLE kept", "7,0,s0 7,0,s0")
	d.expect("SELECT sum(added) FROM once JOIN read_delta('t') USING (n)", "3")
	d.expect("SELECT x, k FROM aliased", "7,0 7,0")
	d.setColumns("added", "k")
	d.fails("TABLE plain", "42P17", "no longer have the columns")
}

// costs checks the result of a query, and how many requests of a method it makes for data files.
func (d *deltaOnS3) costs(query, want, method string, most int) {
	d.Helper()
	d.s3.Requests()
	d.expect(query, want)
	n := 0
	for _, r := range d.s3.Requests() {
		if strings.HasPrefix(r, method) && strings.Contains(r, ".parquet") {
			n++
		}
	}
	if n > most {
		d.Errorf("%s made %d %s requests for data files, want at most %d", query, n, method, most)
	}
}

func TestLakeScansSpareRequests(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	d := startDeltaOnS3(t)
	d.addFiles(300, "SELECT generate_series(1::bigint, 2) n")
	harness.MustExec(t, d.c, "CREATE TABLE wanted AS FROM (VALUES (3, 's7'), (250, 's99'), (NULL, NULL)) v(k, s)")
	d.costs("SELECT count(*) FROM read_delta('t')", "600", "HEAD", 0)
	d.costs("SELECT count(*), sum(k), max(s) FROM read_delta('t') WHERE k > 0", "598,89700,s99", "HEAD", 0)
	d.costs("SELECT sum(n), sum(k) FROM read_delta('t') JOIN wanted USING (k)", "6,506", "HEAD", 2)
	d.costs("SELECT sum(n), sum(t.k) FROM read_delta('t') t JOIN wanted USING (s)", "6,212", "HEAD", 2)
	d.expect("SELECT sum(n), count(w.k) FROM read_delta('t') LEFT JOIN wanted w USING (k)", "900,4")
	d.expect("SELECT sum(n) FROM read_delta('t') t WHERE NOT EXISTS (FROM wanted w WHERE w.s = t.s)", "894")
	d.expect("SELECT count(*) FROM read_delta('t') JOIN wanted w ON n = w.k - 1", "300")

	const total = "SELECT sum(n) FROM read_delta('t')"
	d.expect(total, "900")
	d.costs(total, "900", "", 0)
	harness.MustExec(t, d.c, "COPY (SELECT generate_series(3::bigint, 4) n) TO 'other.parquet'")
	d.s3.Put("t/5.parquet", d.s3.Get("other.parquet"))
	const emptyCommit = `{"commitInfo": {}}` // A new snapshot checks the versions of its files.
	d.commit(emptyCommit)
	d.costs(total, "904", "GET", 1)
	d.costs(total+" WHERE k >= 20", "840", "", 20) // Few files change their workers.
	d.commit(emptyCommit)
	d.s3.Inject(func(r *http.Request) (f s3test.Fault) {
		if strings.HasSuffix(r.URL.Path, "/5.parquet") {
			f.Status = http.StatusForbidden
		}
		return f
	})
	d.fails(total, "42501", "status 403")
}
