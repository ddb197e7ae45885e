package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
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
	d.fails("TABLE aliased", "42P17", "no longer have the columns")
	d.setColumns("added", "k")
	d.fails("TABLE plain", "42P17", "no longer have the columns")
}
