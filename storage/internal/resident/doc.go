// Package resident keeps the new segments of temporary tables in memory.
//
// Most of the cost of a write is in compressing its rows, and in copying them through the Raft log into the store. A
// temporary table is usually read once or twice and then dropped, so that work is seldom repaid. Where the only gateway
// runs in the worker's process, no session outlives the process, and the rows need not either.
//
// Such a segment is encoded with the least effort, and added to a Set. The write then stages a placeholder: a segment of
// a few bytes with as many rows, all NULL, and the name of the resident segment. Whenever a tablet reads a placeholder's
// metadata, it asks the Set for that of the resident segment, whose readers find the chunks in memory. Transactions, row
// ids and deletes thus work as for any segment.
//
// Invariants:
//
//   - A name includes a random id of the Set. A placeholder of this Set is never read as NULLs: if its segment is gone,
//     that is an error.
//   - After a restart, the placeholders are the rows of a table that no session can read, and that waits to be dropped.
//     They are valid, so the replay of the log, checks, salvages and earlier releases need not know of this package.
//   - Nothing that is stored refers to a resident segment's chunks. It gets no saved summary, and no patch shares its parts.
//   - The segments count against the cache's budget, and take a bounded share of it. A write that finds no room
//     stores its rows. Compaction stores the resident segments of a quiet tablet, which frees their share.
package resident
