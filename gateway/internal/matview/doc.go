// Package matview refreshes maintained materialized views in place.
//
// # The refresh pipeline
//
// A refresh is a statement of an ordinary transaction. Each attempt takes these steps, which are methods of pipeline:
//
//  1. lock waits for other refreshes of the view, and joins the view's writers.
//  2. bind binds the view's query as its owner, and analyzes it.
//  3. retype and widen alter the view's columns if they no longer hold the query's values. Readers see that as an ALTER TABLE.
//  4. open finds the state table, fixes the snapshot, and reads the checkpoint.
//  5. choose decides between no work, the sources' changes, and the whole query.
//  6. apply writes the rows of the view and of its state.
//  7. readFeeds finds the time until which the inputs are complete at the snapshot.
//  8. record replaces the checkpoint.
//
// A rollup takes four more: tracePeriods and storePeriodForm before open, and countLate and freeze before record.
//
// # Invariants
//
//   - The view equals its query at the checkpoint's timestamp, which is the snapshot of the refresh. If the refresh has read
//     its transaction's own writes, there is no such timestamp. The checkpoint says so, and the next refresh is full.
//   - The view's rows, its state and its checkpoint change in one commit. A refresh can thus be repeated after any failure,
//     even if the outcome of its commit is unknown.
//   - Of two concurrent refreshes, at most one commits, because both delete the same checkpoint row. The lock only saves
//     the work of the other one, and may be lost.
//   - A refresh replaces no table that a query can read, and locks nothing of its sources. So readers of the view and writers
//     of the sources neither wait nor fail.
//   - The result does not depend on who asks. The role, the time zone and the dialect are the view's.
//   - The state is a cache. If it does not fit the query or the stored rows, the refresh is full and records why.
//   - No refresh writes a row of a rollup's frozen periods, so the first invariant holds only for the open ones. The boundary
//     is in the view's definition, and moves in the commit that makes those periods current.
//   - The gateway holds a bounded number of rows, and a bitmap of the ids to delete.
package matview
