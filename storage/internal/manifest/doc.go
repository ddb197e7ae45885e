// Package manifest describes the committed segments of a tablet and decides MVCC
// visibility.
//
// A manifest is a slice of entries in RowID order. An Entry adds commit timestamps,
// RowIDs and a delete bitmap to a segment. Published entries, delete bitmaps and key
// trees are immutable, so readers need no lock. The package encodes their records
// and does no I/O.
package manifest
