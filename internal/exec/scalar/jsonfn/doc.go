// Package jsonfn registers the functions, operators and casts of JSON and JSONB.
//
// Most kernels serve both types. A kernel that builds or edits a document writes any valid
// JSON, which is then normalized if the result is jsonb.
package jsonfn
