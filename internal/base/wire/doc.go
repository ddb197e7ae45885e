// Package wire has the primitives of binary records: integers,
// length-prefixed strings and checksums. A Reader checks every length against its
// input, so a corrupt record yields an error and never a panic.
package wire
