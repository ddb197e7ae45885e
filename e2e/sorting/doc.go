// Package sorting tests through real clients that a sort key changes no data.
//
// The schemas sorted and plain have the same tables, and only the former has sort keys. Each statement runs in both,
// and must have the same outcome.
package sorting
