package physical

import (
	"time"

	"skein/internal/base/fastpath"
)

// FragmentStats holds the run-time statistics of a fragment.
type FragmentStats struct {
	Fragment FragmentID
	// Node is the worker that ran it, 0 for the gateway.
	Node uint64
	// Time is from before its inputs were opened until all were closed.
	Time time.Duration
	// Memory is the most bytes that its operators held at once.
	Memory int64
	// Operators are parallel to the fragment's.
	Operators []OperatorStats
}

// OperatorStats holds the run-time statistics of one operator of one fragment. Unless noted, each is the sum over the
// operator's parallel parts.
type OperatorStats struct {
	Parts   int    // parallel instances; 0 if the operator was never created
	Rows    uint64 // put out
	Batches uint64 // put out
	// Time is the elapsed time of the slowest part, including inputs and waits.
	Time time.Duration
	// Self is the elapsed time without the inputs, and CPU the processor time within that. Both are 0 if the operating
	// system does not report them.
	Self, CPU time.Duration
	// Memory is the most bytes held at once, Spilled the bytes written to disk.
	Memory, Spilled int64
	// Received is the bytes of messages that an ExchangeSource got.
	Received int64
	// Dropped counts the rows that runtime filters removed here.
	Dropped uint64
	// Paths has the fast paths that some part has taken.
	Paths fastpath.Set
	// Scan is set for a TabletScan. For a FileScan it has only Rows.
	Scan *ScanStats
}

// ScanStats counts what a scan of one tablet has read. Zone maps and key indexes pruned the rest.
type ScanStats struct {
	Segments, SegmentsRead int
	Blocks, BlocksRead     int
	Rows                   uint64 // read, before the filter
	// CacheHits and StoreReads count the pieces of segments that came from the worker's cache, and from its store.
	CacheHits, StoreReads uint64
	// BucketRequests and BucketBytes count what a scan of cold rows has fetched, and DiskCacheHits the pages that it has
	// found in the worker's disk cache instead.
	BucketRequests, BucketBytes, DiskCacheHits uint64
	// SegmentsReused counts the segments whose partial aggregates came from the query cache, and SegmentsStored those that
	// were aggregated for it.
	SegmentsReused, SegmentsStored int
}
