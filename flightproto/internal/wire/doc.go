// Package wire implements the frame around every message between nodes, and
// the mapping between errors and gRPC statuses.
//
// A frame holds a protocol version, a protobuf body and a checksum. Decode
// rejects unknown versions, oversized frames, bad checksums and unknown fields.
package wire
