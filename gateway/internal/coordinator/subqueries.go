package coordinator

import (
	"context"
	"fmt"
	"time"

	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/base/rules"
	"skein/internal/types/datum"
	"skein/planner"
	"skein/sqlstate"
)

// subqueryHoldLife bounds the hold of a snapshot while one subquery runs. No client can delay that.
const subqueryHoldLife = 24 * time.Hour

// subqueryHold names the hold on the snapshot that an attempt shares with its subqueries.
func subqueryHold(id string) string { return id + "-s" }

// maxSubqueryBytes bounds the result of a subquery that goes into a plan.
const maxSubqueryBytes = 64 << 10

// runSubqueries runs the scalar subqueries of a job whose values prune scans. It returns the job and
// the sink for the rest of the query, which reads at the same timestamp. If that sink has a new
// Snapshot, the caller must release the subqueryHold.
func (c *Coordinator) runSubqueries(ctx context.Context, env txn.Env, id string, j *Job, to Sink) (*Job, Sink, error) {
	if j.Templates != nil || j.Values != nil || !env.Rules.On(rules.ScalarPushdown) {
		return j, to, nil
	}
	var failure error
	pinned, count, handedOver := to, 0, false
	defer func() {
		if count > 0 && !handedOver {
			c.cluster.Reads.Release(subqueryHold(id))
		}
	}()
	hold := func(life time.Duration) {
		if pinned.Snapshot != to.Snapshot {
			c.cluster.Reads.Renew(subqueryHold(id), pinned.Snapshot, time.Now().Add(life))
		}
	}
	run := func(query planner.Node) (rows [][]planner.Expr, ok bool) {
		if failure != nil {
			return nil, false
		}
		if pinned.Snapshot == 0 { // A transaction ignores this, and uses its own snapshot.
			pinned.Snapshot = c.cluster.Clock.Now()
		}
		hold(subqueryHoldLife)
		into, fields, bytes := pinned, query.Schema().Fields(), 0
		into.Schema, into.Message, into.direct = nil, nil, nil
		into.Batch = func(b *columnar.Batch) error {
			return batchutil.EachRow(b, func(row int) error {
				values := make([]planner.Expr, len(fields))
				for i, f := range fields {
					value := &planner.Literal{Value: datum.At(b.Cols[i], row), DataType: f.Type}
					values[i], bytes = value, bytes+textBytes(value)
				}
				rows = append(rows, values)
				return nil
			})
		}
		count++
		part := &Job{Root: query, Args: j.Args, Results: j.Results, Needs: j.Needs, Background: j.Background, ForChange: j.ForChange}
		err := c.attempt(ctx, env, fmt.Sprintf("%s-s%d", id, count), part, into)
		if !isDataError(err) {
			failure = err
		}
		return rows, err == nil && bytes <= maxSubqueryBytes
	}
	root := planner.PruneBySubqueries(j.Root, planner.Subqueries{Run: run, Fold: exec.Fold, Rows: c.cluster.Current().TableRows})
	if failure != nil || root == j.Root {
		return j, to, failure
	}
	handedOver = true
	hold(readHoldLife) // The rest may wait for admission before it pins the snapshot.
	rest := *j
	rest.Root, rest.redacted = root, planner.ReadsRedactedFiles(j.Root)
	return &rest, pinned, nil
}

// isDataError reports whether the rows of a subquery have caused an error. The subquery then stays
// in its query, which raises the error only if it needs the value.
func isDataError(err error) bool {
	if err == nil || retry.IsTransient(err) {
		return false
	}
	class := sqlstate.CodeOf(err)[:2]
	return class == "21" || class == "22" || class == "P0"
}
