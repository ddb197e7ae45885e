package statement

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/sharedrun"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/base/threshold"
	"skein/internal/base/usage"
	"skein/planner"
)

// This file decides which queries may share a run with identical ones. See package sharedrun.

// A query waits for a shared run for at most 1/timeoutShare of its timeout. With less than leastTimeout it does not wait at all.
const timeoutShare, leastTimeout = 10, 5 * time.Second

// runOrShare is runJobs for a query whose result may come from an identical one.
func runOrShare(ctx context.Context, tx *txn.Transaction, e *Executor, q *Query, to coordinator.Sink) error {
	if tx != nil || !mayShare(e, q) {
		return e.runJobs(ctx, tx, q, to)
	}
	key, hasKey := sharingKey(e, q)
	if !hasKey {
		return e.runJobs(ctx, nil, q, to)
	}
	e.backends.Start() // A query that waits has no fragments, so other gateways must ask this one to cancel it.
	runs := 0
	run := func(ctx context.Context, to coordinator.Sink) error {
		next := q
		if runs > 0 { // The workers remember the id of an abandoned run.
			next = &Query{ID: fmt.Sprintf("%s-run%d", q.ID, runs), Text: q.Text, Schema: q.Schema, source: q.source, stmt: q.stmt, args: q.args}
		}
		runs++
		return e.runJobs(ctx, nil, next, to)
	}
	member := &sharedrun.Query{
		Key: key, Clock: q.planned, Send: to.Batch,
		IsShort: func() bool { return e.coordinator.IsShort(q.jobs()[0]) },
		// A second run would have to queue again, and would count against the limits again.
		MayAbandon: func() bool { return !e.coordinator.HasQueue() && !usage.From(ctx).Limited() },
		Stream:     func(ctx context.Context, beforeRows func() error) error { return run(ctx, to.Guarded(beforeRows)) },
		Collect: func(keep func(*columnar.Batch) error) error {
			return run(ctx, coordinator.Sink{Batch: keep, Resumable: true})
		},
	}
	if timeout := e.state.Settings.Timeout; timeout > 0 {
		member.WaitUntil = time.Now().Add(timeout / timeoutShare)
	}
	shared, err := e.identical.Do(ctx, member)
	if shared {
		e.metrics.Shared.Inc()
	}
	return err
}

// sharingKey returns false if a parameter has no encoding. The key includes the session's limits, so that no query waits for
// a run that is bound to fail.
func sharingKey(e *Executor, q *Query) (_ sharedrun.Key, ok bool) {
	values, err := flightproto.EncodeParameters(q.jobs()[0].Args)
	if err != nil {
		return sharedrun.Key{}, false
	}
	key := q.stmt.AppendIdentity(nil)
	key = binary.AppendVarint(key, int64(e.state.Settings.Timeout))
	key = binary.AppendVarint(key, e.state.QueryMemory())
	key, err = proto.MarshalOptions{Deterministic: true}.MarshalAppend(key, &pb.StartRequest{Parameters: values})
	return sha256.Sum256(key), err == nil
}

// mayShare reports whether a query is worth a wait, and its result depends only on its statement, its parameters and its time.
func mayShare(e *Executor, q *Query) bool {
	plain := len(q.jobs()) == 1 && q.list == nil && !q.fillsCursor && !q.isTrial && !q.Retained() && !q.endsEarly
	if !plain || !e.state.UsesQueryCache() || q.DefersSurvey() {
		return false
	}
	if timeout := e.state.Settings.Timeout; timeout > 0 && timeout < leastTimeout {
		return false
	}
	root, snap := q.jobs()[0].Root, e.cluster.Current()
	reuseIsOn := snap.Open(compat.QueryCache) && snap.QueryCachesAreOn()
	if !reuseIsOn || !q.stmt.HasIdentity(snap) || !groupsOrSorts(root) {
		return false
	}
	tables := coordinator.ScannedTables(root, nil)
	isLarge := func(t *catalog.Table) bool { return snap.TableSize(t.ID).Rows >= threshold.ReusedScanRows.Uint() }
	isSystem := func(t *catalog.Table) bool { return t.System }
	if !slices.ContainsFunc(tables, isLarge) || slices.ContainsFunc(tables, isSystem) {
		return false
	}
	return !planner.IsVolatileNode(root) && !planner.NeedsSession(root)
}

// groupsOrSorts reports whether a plan may read many more rows than it returns. Others mostly look up a few rows, or export many.
func groupsOrSorts(n planner.Node) bool {
	switch n.(type) {
	case *planner.Aggregate, *planner.Sort:
		return true
	}
	return slices.ContainsFunc(n.Inputs(), groupsOrSorts)
}
