// Package patch lets the new version of a segment share the chunks of its unchanged columns.
//
// An UPDATE deletes rows and inserts their new versions. A patch is a short form of such an inserted
// segment: the changed columns, and the ids of the rows that have the others. A Builder makes patches
// on the worker that receives the UPDATE. Each replica turns a patch into a staged segment with Apply.
// From then on the transaction is like any other.
//
// # Invariants
//
//  1. A patch names rows by id and columns by id, type and default. It needs neither the proposer's
//     segments nor its version of the table, because replicas compact and learn of ALTER TABLE on their own.
//  2. Apply gives all replicas the same number of rows, and the same values outside the holes. Whether
//     a replica shares chunks or encodes the rows anew has no other effect.
//  3. A hole is a position without a new row. It is deleted from the start, in every view of the segment.
//     Its values differ between replicas and may repeat a key, so nothing may depend on them.
//  4. A patch is applied only while all its sources are live, which all replicas judge alike. Otherwise
//     it is stale. Nobody reads it then, and its transaction cannot commit.
//  5. A patch changes no key column, and its transaction deletes each source for this patch alone.
//     Its keys can therefore collide with no committed row.
//  6. A stored part is deleted when its last holder is; see Holders. The id that it is stored under is
//     not used again before then.
package patch
