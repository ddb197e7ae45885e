// Package hashindex stores and probes secondary indexes, as one hash index per segment.
//
// The indexes are not replicated. Every replica builds its own in the background, from
// segments that never change. Each page is correct by itself, so a half-built index does no
// harm: a Lookup that misses a page tells its caller to scan the segment. Package segment
// defines the format of a page.
//
// A unique index of a large tablet has the runs of package hashrun instead, which serve all its segments at once.
// A trigram index has the pages of package ngram, which rule out blocks.
package hashindex
