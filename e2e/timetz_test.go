package e2e

import (
	"path/filepath"
	"testing"

	"skein/e2e/internal/harness"
)

func TestTimesWithZoneSurvive(t *testing.T) {
	t.Parallel()
	data, folder, files := t.TempDir(), t.TempDir(), t.TempDir()
	from, to := harness.StartDev(t, data), harness.StartDev(t, ":memory:", "--file-roots", files)
	harness.MustExec(t, harness.Dial(t, from.Flight), `
		SET TIME ZONE 'Europe/Berlin';
		CREATE TABLE t (a timetz PRIMARY KEY, list timetz[], s struct(starts timetz)) PARTITION BY RANGE (a) WITH (splits = '10:00+00, 18:00');
		INSERT INTO t VALUES ('12:00+02', '{24:00-15:59:59,NULL}', row('01:02:03.456789+05:45')), ('10:00+00', NULL, NULL);
		ALTER TABLE t ADD rounded timetz(1) DEFAULT '08:00:00.25-03'`)
	from.Stop()
	from = harness.StartDev(t, data)
	exitsWith(t, 0, []string{"backup", folder, "--addr", from.Flight})
	exitsWith(t, 0, []string{"restore", folder, "--addr", to.Flight})
	c := harness.Dial(t, to.Flight)
	expectRows := func() {
		t.Helper()
		harness.ExpectRows(t, c, "SELECT concat_ws(' ', a, list[1], list[2], s, rounded, pg_typeof(a)) FROM t ORDER BY a",
			"12:00:00+02 24:00:00-15:59:59 (01:02:03.456789+05:45) 08:00:00.3-03 time with time zone", "10:00:00+00 08:00:00.3-03 time with time zone")
	}
	expectRows()
	harness.Refused(t, c, "INSERT INTO t (a) VALUES ('10:00Z')", "23505")
	for _, format := range []string{"csv", "json", "parquet", "arrow", "xlsx"} {
		file := filepath.Join(files, "t."+format)
		harness.MustExec(t, c, "COPY t TO '"+file+"'; DELETE FROM t")
		harness.MustExec(t, c, "COPY t FROM '"+file+"'")
		expectRows()
		harness.MustExec(t, c, "DELETE FROM t")
		exitsWith(t, 0, []string{"load", file, "--table", "t", "--addr", to.Flight})
		expectRows()
	}
	exitsWith(t, 0, []string{"load", filepath.Join(files, "t.csv"), "--table", "typed", "--create", "--types", "a timetz", "--addr", to.Flight})
	harness.ExpectRows(t, c, "SELECT a + interval '1 hour' FROM typed ORDER BY a", "13:00:00+02", "11:00:00+00")
}
