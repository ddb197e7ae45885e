// Package merge combines sorted streams: k-way merge, and exact top-k with refill.
//
// [Merger] is a k-way merge over inputs that the caller holds. The engine uses it for
// sorted exchanges and for the runs of an external sort.
//
// [MergeTopK] and [ExactTopK] are the coordinator's half of a distributed ORDER BY with
// LIMIT k. Each shard sends a page of its best rows and a bound on the rows that it has
// not sent. The coordinator merges the pages. It requests more rows, a refill, only from
// shards whose bound shows that they could still change the result.
//
// The top-k functions are generic in the row type. [Candidate] and [Compare] rank rows
// by one score. The engine passes row numbers and compares their encoded sort keys, so
// the rows themselves stay in columnar form.
//
// The package is deterministic, does no I/O and imports only the standard library.
package merge
