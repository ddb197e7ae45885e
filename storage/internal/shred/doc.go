// Package shred stores the documents of a jsonb column by their paths. docs/internals/json.md has the format.
//
// Encode writes a chunk that consists of a Header and pieces. Each frequent path has a field for each kind of its values,
// and the values of a field are an ordinary chunk of package encoding. A Plan names the fields that a docpath.Path needs,
// and a Reader computes its column from them. The whole document is one such path.
//
// Any text comes back byte for byte, even if it is no JSON. A malformed chunk gives an error or some values, and no panic.
// The caller verifies the checksums, and decides what to cache.
package shred
