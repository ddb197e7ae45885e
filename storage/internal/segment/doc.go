// Package segment defines the segment format: an immutable run of rows, stored by
// column.
//
// A segment has one chunk per column, zone maps, a primary key index, and sketches
// for the planner. The package encodes segments, decodes their metadata, and uses
// the metadata to prune segments and blocks for a scan. It does no I/O and knows
// nothing of timestamps.
package segment
