// Package records is a small ordered map for a state machine that holds no table rows.
//
// An update is atomic, and stores its log index in the same write. It is durable after the
// next Sync. A value may have any size. The caller opens each group once.
package records
