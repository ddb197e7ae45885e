// Package cold tests cold rows on a cluster whose workers fail around their requests to the bucket.
//
// See internal/testing/README.md.
package cold
