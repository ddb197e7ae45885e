// Package batchutil has helpers for the batches that the gateway handles outside
// of operators. No function modifies its input.
package batchutil
