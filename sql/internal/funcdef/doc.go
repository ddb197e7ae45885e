// Package funcdef binds the definition of a SQL function: its signature, its options and its body.
//
// It refuses what cannot be inlined. Package querybind binds the calls.
package funcdef
