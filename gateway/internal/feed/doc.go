// Package feed implements changefeeds: it streams a table's changes in commit order, with resolved timestamps.
//
// A stream is a series of ordinary queries of changes(), each of which starts where the previous one ended. Between
// queries, a follower holds no admission slot, snapshot or history. Its only state is the last resolved timestamp, so
// any gateway can resume from there.
package feed
