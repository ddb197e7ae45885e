package e2e

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
)

func TestColdAfterNeedsABucket(t *testing.T) {
	t.Parallel()
	data, bucket := t.TempDir(), filepath.Join(t.TempDir(), "new")
	s := harness.StartDev(t, data, "--bucket", bucket)
	c := harness.Dial(t, s.Flight)
	if _, err := os.Stat(bucket); err != nil {
		t.Errorf("a new database has not created its bucket's folder: %v", err)
	}
	harness.MustExec(t, c, "CREATE TABLE cold WITH (cold_after = '36 hours') AS SELECT 1 AS n; CREATE TABLE hot (n int); CREATE TEMP TABLE scratch (n int)")
	harness.MustExec(t, c, "CREATE TABLE at_once (n int) WITH (cold_after = '0'); TRUNCATE at_once")
	harness.MustExec(t, c, "BEGIN; ALTER TABLE hot SET (cold_after = 0); ROLLBACK")
	const options = "SELECT relname, substring(reloptions::text FROM 'cold_after=[0-9a-z ]*') FROM pg_class WHERE reloptions::text LIKE '%cold_after%' ORDER BY 1"
	harness.ExpectRows(t, c, options, "at_once,cold_after=0", "cold,cold_after=1 day 12 hours")
	for statement, code := range map[string]string{
		"CREATE TEMP TABLE bad (n int) WITH (cold_after = '1 day')":     "0A000",
		"CREATE TEMP TABLE bad WITH (cold_after = '1 day') AS SELECT 1": "0A000",
		"ALTER TABLE scratch SET (cold_after = '1 day')":                "0A000",
		"ALTER TABLE hot SET (cold_after = '-1 day')":                   "22023",
		"ALTER TABLE hot SET (cold_after = 7)":                          "22023",
	} {
		harness.Refused(t, c, statement, code)
	}
	s.Stop()

	c = harness.Dial(t, harness.StartDev(t, data).Flight)
	for _, statement := range []string{
		"CREATE TABLE bad (n int) WITH (cold_after = '1 day')",
		"CREATE TABLE bad WITH (cold_after = '1 day') AS SELECT 1",
		"CREATE MATERIALIZED VIEW bad WITH (cold_after = '1 day') AS SELECT n FROM hot",
		"ALTER TABLE hot SET (cold_after = '1 day')",
		"BEGIN; ALTER TABLE hot SET (cold_after = '1 day'); COMMIT",
	} {
		harness.Refused(t, c, statement, "55000")
	}
	// The tables that have the option stay usable.
	harness.MustExec(t, c, "ROLLBACK")
	harness.MustExec(t, c, "TRUNCATE cold; ALTER TABLE cold ADD id serial; ALTER TABLE at_once RESET (cold_after)")
	harness.ExpectRows(t, c, options, "cold,cold_after=1 day 12 hours")
}

func TestRestoreWithoutABucket(t *testing.T) {
	t.Parallel()
	source, target, folder := harness.StartDev(t, ":memory:", "--bucket", t.TempDir()), harness.StartDev(t, ":memory:"), t.TempDir()
	harness.MustExec(t, harness.Dial(t, source.Flight),
		"CREATE TABLE cold WITH (cold_after = '0', sort_key = n) AS SELECT n FROM generate_series(1, 1000) g(n); CREATE TABLE hot (n int)")
	harness.MustExec(t, harness.Dial(t, source.Flight), "VACUUM cold")
	succeeds(t, "", "backup", folder, "--addr", source.Flight)
	succeeds(t, "cold will have no cold_after, and will need disk space for all rows: option cold_after needs a bucket", "restore", folder, "--addr", target.Flight)
	c := harness.Dial(t, target.Flight)
	harness.ExpectRows(t, c, "SELECT count(*), sum(n) FROM cold", "1000,500500")
	if definition := firstText(t, c, "SHOW CREATE TABLE cold"); strings.Contains(definition, "cold_after") || !strings.Contains(definition, "sort_key") {
		t.Errorf("the definition is %s", definition)
	}
}

func TestBucketMustLieOutsideTheData(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	failsWith(t, "within the data directory", "dev", "--data", data, "--bucket", filepath.Join(data, "worker", "cold"), "--flight", "127.0.0.1:0", "--http", "")
}

// The gateway has no setting for the bucket. It learns the location from the workers.
func TestBucketOfACluster(t *testing.T) {
	t.Parallel()
	server := s3test.Start(t)
	server.Put("lake/a.csv", []byte("n\n1\n"))
	server.Put("cold/b.csv", []byte("n\n2\n"))
	config := filepath.Join(t.TempDir(), "s3.yaml")
	harness.NoError(t, os.WriteFile(config, []byte("{file_roots: ['s3://bucket'], s3_endpoint: '"+server.URL+
		"', s3_access_key_id: "+s3test.AccessKeyID+", s3_secret_access_key: "+s3test.SecretAccessKey+"}"), 0o600))
	cl := harness.PlanCluster(t, harness.FreeNodePorts(t, 2), 1)
	cl.GatewayArgs[0] = append(cl.GatewayArgs[0], "--config", config)
	for i, bucket := range []string{"s3://bucket/cold", ""} {
		cl.WorkerArgs[i] = append(cl.WorkerArgs[i], "--config", config, "--bucket", bucket)
	}
	cl.StartAll()
	c := harness.Dial(t, cl.Flight)
	harness.AwaitNodes(t, c, 2)
	const create = "CREATE TABLE cold (n int) WITH (cold_after = '1 day')"
	for _, step := range []struct{ refusal, next string }{
		{"worker 2 has none", "s3://bucket/other"},
		{"worker 1 has s3://bucket/cold and worker 2 has s3://bucket/other", "s3://bucket/cold/"},
	} {
		harness.Eventually(t, step.refusal, func(ctx context.Context) error {
			if _, err := c.Exec(ctx, create); err == nil {
				t.Fatal("the option is accepted")
			} else if !strings.Contains(err.Error(), step.refusal) {
				return err
			}
			return nil
		})
		cl.Workers[1].Stop()
		cl.SetWorkerFlag(1, "--bucket", step.next)
		cl.StartWorker(1)
		cl.AwaitWorker(1)
	}
	harness.MustCreate(t, c, create)
	harness.ExpectRows(t, c, "SELECT n FROM read_csv('s3://bucket/**/*.csv')", "1")
	for _, statement := range []string{
		"SELECT * FROM read_csv('s3://bucket/cold/b.csv')", "COPY cold FROM 's3://bucket/cold/b.csv'", "COPY cold TO 's3://bucket/cold/c.csv'",
	} {
		harness.Refused(t, c, statement, "42501")
	}
}
