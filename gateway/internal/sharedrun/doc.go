// Package sharedrun lets identical queries that arrive together share one run.
//
// A query must see every write that was acknowledged before it arrived. It therefore cannot take the result of a run that
// has begun, whose snapshot is older. Instead, the queries that find such a run form a group, as in a group commit.
// The group starts when that run ends, or after a short wait. One member then runs for all, at a snapshot that is newer
// than each of them. A query that finds no identical one starts at once. If it has only just begun when a group starts,
// it abandons its run and joins.
package sharedrun
