// Package scan reads the visible rows of a snapshot as batches.
//
// Open prunes segments and blocks by their bounds, and uses the primary key or a hash index
// where the predicates allow. Pruning only skips rows that cannot match, so the caller must
// still apply the predicates. The scanners of one scan share its blocks and return each row
// once. Each scanner is for one goroutine, and must not outlive the snapshot.
package scan
