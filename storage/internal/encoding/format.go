package encoding

import "skein/internal/base/compat"

// Format selects what an Encoder may write. Readers accept all formats at all times. Replicas may store the same rows
// in different formats, so no outcome of a log entry and no checksum of rows may depend on it.
type Format uint8

const (
	// Blocked has directories of blocks, and the encodings that release 0.6 reads.
	Blocked Format = iota
	// Unblocked has only the encodings that release 0.5 reads, and those of numerics, which have their own gate.
	Unblocked
	// Prefixed is Blocked with encPrefixes. It is the newest format.
	Prefixed
)

// HasBlocks reports whether a large chunk has a directory.
func (f Format) HasBlocks() bool { return f != Unblocked }

// WithBlocks returns f, or Blocked if that is newer.
func (f Format) WithBlocks() Format {
	if f == Unblocked {
		return Blocked
	}
	return f
}

// Precedes reports whether f is an older format than another.
func (f Format) Precedes(other Format) bool {
	return f != other && (f == Unblocked || other == Prefixed)
}

// FormatIn returns the newest format that all nodes of a cluster read.
func FormatIn(cluster compat.Cluster) Format {
	switch {
	case cluster.Open(compat.PrefixedText):
		return Prefixed
	case cluster.Open(compat.BlockedSegments):
		return Blocked
	}
	return Unblocked
}
