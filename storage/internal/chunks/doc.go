// Package chunks reads the columns and key indexes of stored segments, through the cache.
//
// A Reader verifies a chunk's checksum before it first uses the bytes. Damage is error XX001,
// which names the tablet, the segment and the chunk. A read that loses a race with closing
// the store or dropping the tablet returns kv.ErrClosed. Returned vectors are immutable.
//
// The package knows nothing of visibility. The caller keeps the segments from being deleted.
package chunks
