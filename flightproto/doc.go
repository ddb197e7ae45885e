// Package flightproto is the protocol between gateways and workers: message frames, the encoding of fragments and
// expressions, record batches over Flight, errors over gRPC statuses, and the client of a worker's Flight service.
//
// Decoders fail closed, because a partly understood message would run a different query. They return typed errors for
// an unknown protocol version, an oversized message, a wrong checksum, trailing bytes and unknown fields.
//
// The package may import planner, exec, columnar, catalog and sqlstate. It must not depend on fragment execution,
// storage or Raft. It is the only interface between packages gateway and worker.
package flightproto
