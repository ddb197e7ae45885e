package hashing

import (
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
)

// entryHashes holds the hashes of a dictionary's entries.
type entryHashes struct {
	dict   knownDictionary
	rows   int      // that have come with dict
	hashes []uint64 // empty until enough rows have come
}

// The entries are hashed once the rows are 1/earlyShare as many. A stored dictionary has at least four rows for each
// entry, and entries in their order are hashed faster than rows.
const earlyShare = 4

// of returns the hashes of a dictionary's entries for a batch of n rows, or none if hashing the rows costs less.
func (e *entryHashes) of(dict *columnar.Vector, n int) []uint64 {
	needed := dict.Len / earlyShare
	if !e.dict.equals(dict) {
		e.dict.set(dict, n)
		e.rows, e.hashes = 0, e.hashes[:0]
		needed = dict.Len // It may serve only this batch.
	}
	e.rows += n
	if len(e.hashes) == 0 && e.rows >= needed {
		e.hashes = kernel.Sized(e.hashes, dict.Len)
		hashTexts(e.hashes, dict, vec.Rows(nil, dict.Len))
	}
	return e.hashes
}
