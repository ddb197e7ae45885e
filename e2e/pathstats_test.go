package e2e

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// The statistics of JSON paths reach the planner from all tablets, and follow a change of many rows.
func TestEstimatesOfJSONPaths(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, startSuiteDev(t))
	harness.MustExec(t, c, "CREATE TABLE events (n BIGINT PRIMARY KEY, doc JSONB) WITH (tablets = 6)")
	harness.MustExec(t, c, `INSERT INTO events SELECT i, jsonb_build_object('n', i, 'body', jsonb_build_object('action', CASE WHEN i % 5 = 0 THEN 'drop' ELSE 'add' END))
		FROM generate_series(1, 30000) i`)
	scanned := regexp.MustCompile(`TabletScan.*\(rows=(\d+)\)`)
	await := func(condition string, want int) {
		t.Helper()
		harness.Eventually(t, "the estimate of "+condition, func(ctx context.Context) error {
			plan, err := harness.Query(ctx, c, "EXPLAIN SELECT n FROM events WHERE "+condition)
			if err != nil {
				return err
			}
			rows := 0
			if match := scanned.FindStringSubmatch(strings.Join(plan, "\n")); match != nil {
				rows, _ = strconv.Atoi(match[1])
			}
			if rows < want*9/10 || rows > want*11/10 {
				return fmt.Errorf("%d rows are estimated of %d: %s", rows, want, plan)
			}
			return nil
		})
	}
	await("doc->'body'->>'action' = 'add'", 24000)
	await(`doc @> '{"body": {"action": "drop"}}'`, 6000)
	await("json_value(doc, '$.body.action') = 'add'", 24000)
	await("(doc->>'n')::int > 15000", 15000)
	harness.MustExec(t, c, `UPDATE events SET doc = '{"body": {"action": "drop"}}' WHERE n % 2 = 0`)
	await("doc #>> '{body,action}' = 'add'", 12000)
}
