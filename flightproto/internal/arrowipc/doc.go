// Package arrowipc reads Arrow IPC messages without Arrow's stream reader.
//
// DataCheck validates untrusted messages before Arrow allocates memory for
// them. ReadHeader lets a gateway forward a batch without decoding it.
// FixedRecord is a fast path for batches of fixed-width parameters.
package arrowipc
