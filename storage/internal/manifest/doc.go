// Package manifest describes the committed segments of a tablet and decides MVCC
// visibility.
//
// A manifest is a slice of entries in RowID order. An Entry adds commit timestamps,
// RowIDs and a delete bitmap to a segment. Published entries, delete bitmaps and key
// trees are immutable, so readers need no lock. The package encodes their records
// and reads only through an IDReader.
//
// The ids of a plain entry ascend, and are in memory. The members of a sorted Run share one range of ids, and store theirs.
// Functions that take an IDReader serve both. The others panic if they would need the ids of a member.
// [Places] explains row ids, with an example.
package manifest
