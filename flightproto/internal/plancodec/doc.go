// Package plancodec converts fragments, expressions and types to and from
// their protobuf messages.
//
// Decoders return an error for input that they do not fully understand. The
// golden tests of package flightproto pin the encoded bytes.
package plancodec
