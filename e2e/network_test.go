package e2e

import (
	"path/filepath"
	"testing"

	"skein/e2e/internal/harness"
)

func TestNetworksSurvive(t *testing.T) {
	t.Parallel()
	data, folder, files := t.TempDir(), t.TempDir(), t.TempDir()
	from, to := harness.StartDev(t, data), harness.StartDev(t, ":memory:", "--file-roots", files)
	harness.MustExec(t, harness.Dial(t, from.Flight), `
		CREATE TABLE t (a inet PRIMARY KEY, nets cidr[], s struct(ip inet)) PARTITION BY RANGE (a) WITH (splits = '10.0.0.0/8, ::');
		INSERT INTO t VALUES ('1.2.3.4', '{10/8,NULL}', row('::1')), ('2001:db8::1/64', NULL, NULL);
		ALTER TABLE t ADD c cidr DEFAULT '192.168.1'`)
	from.Stop()
	from = harness.StartDev(t, data)
	exitsWith(t, 0, []string{"backup", folder, "--addr", from.Flight})
	exitsWith(t, 0, []string{"restore", folder, "--addr", to.Flight})
	c := harness.Dial(t, to.Flight)
	expectRows := func() {
		t.Helper()
		harness.ExpectRows(t, c, "SELECT concat_ws(' ', a, nets, s, c, pg_typeof(a)) FROM t ORDER BY a",
			`"1.2.3.4 {10.0.0.0/8,NULL} (::1) 192.168.1.0/24 inet"`, "2001:db8::1/64 192.168.1.0/24 inet")
	}
	expectRows()
	harness.Refused(t, c, "INSERT INTO t (a) VALUES ('1.2.3.4/32')", "23505")
	for _, format := range []string{"csv", "json", "parquet", "arrow"} {
		file := filepath.Join(files, "t."+format)
		harness.MustExec(t, c, "COPY t TO '"+file+"'; DELETE FROM t")
		harness.MustExec(t, c, "COPY t FROM '"+file+"'")
		expectRows()
		harness.MustExec(t, c, "DELETE FROM t")
		exitsWith(t, 0, []string{"load", file, "--table", "t", "--addr", to.Flight})
		expectRows()
	}
	exitsWith(t, 0, []string{"load", filepath.Join(files, "t.csv"), "--table", "typed", "--create", "--types", "a inet", "--addr", to.Flight})
	harness.ExpectRows(t, c, "SELECT a + 1 FROM typed ORDER BY a", "1.2.3.5", "2001:db8::2/64")
}

func TestContainmentSkipsBlocks(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	harness.MustExec(t, c, `CREATE TABLE t (a inet, c cidr GENERATED ALWAYS AS (a) STORED) WITH (tablets = 1);
		INSERT INTO t (a) SELECT inet '10.0.0.0' + i FROM generate_series(0, 199999) g(i) ORDER BY i`)
	for test, want := range map[string]string{"a << '10.1.2/24'": "256", "'10.1.2/24' >> c": "256", "c >>= '10.2.0.1'": "1"} {
		text := "SELECT count(*) FROM t WHERE " + test
		harness.ExpectRows(t, c, text, want)
		x, err := explainJSON(harness.Context(t), c, "EXPLAIN (ANALYZE, FORMAT JSON) "+text)
		harness.NoError(t, err)
		if read := scannedRows(x.Plans[0]); read > 40_000 {
			t.Errorf("%s read %d rows", text, read)
		}
	}
}
