package e2e

import (
	"context"
	"testing"

	"skein/e2e/internal/harness"
)

// One tenant outgrows split_bytes. The health summary and a split both name a remedy, and that remedy works.
func TestLargeValueOfTheFirstKeyColumn(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, t.TempDir()).Flight)
	const remedy, check = "ALTER TABLE public.t SET (partition_by = 'RANGE (tenant, id)')", "SELECT status, value FROM skein.health WHERE name = 'splits'"
	harness.MustExec(t, c, "CREATE TABLE t (tenant int, id int, v text, PRIMARY KEY (tenant, id)) WITH (auto_split = off)")
	harness.MustExec(t, c, "INSERT INTO t SELECT 7, i, md5(i::text) FROM range(6000) r(i)")
	harness.Until(t, c, check, "ok,0")
	harness.MustExec(t, c, "CALL skein.set_setting('split_bytes', '65536')")
	harness.Until(t, c, check, "warning,1")
	harness.ExpectRows(t, c, "SELECT summary LIKE '%public.t%the same (tenant)%', hint LIKE $$%"+remedy+"%$$ FROM skein.health WHERE name = 'splits'", "true,true")

	splitLargest := func(ctx context.Context) error {
		ids, err := harness.Query(ctx, c, "SELECT tablet_id FROM skein.tablets WHERE table_name = 't' AND row_count > 0")
		for _, id := range ids {
			_, err = c.Exec(ctx, "CALL skein.split_tablet("+id+")")
		}
		return err
	}
	harness.Eventually(t, "the value has a bucket of its own", func(ctx context.Context) error {
		if err := splitLargest(ctx); err != nil {
			return harness.ContainsAll(err.Error(), "0A000", "one hash bucket", remedy)
		}
		return harness.ContainsAll("", "a refusal")
	})
	harness.ExpectRows(t, c, "SELECT count(*) <= 3 FROM skein.tablets WHERE table_name = 't'", "true")

	harness.MustExec(t, c, remedy)
	harness.MustExec(t, c, "ALTER TABLE t RESET (auto_split)")
	harness.Until(t, c, "SELECT count(*) > 1 FROM skein.tablets WHERE table_name = 't' AND row_count > 0", "true")
	harness.Until(t, c, check, "ok,0")
	harness.ExpectRows(t, c, "SELECT count(*) FROM t WHERE tenant = 7", "6000")
}
