// Package logical defines the logical plan ("lite IR"): its nodes and expressions, their
// schemas, their validation, and the interfaces to table metadata.
//
// Nodes and expressions are immutable and may be shared. Expressions refer to input
// columns by ordinal. Types are SQL types, never physical ones.
package logical
