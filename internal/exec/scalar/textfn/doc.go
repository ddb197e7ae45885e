// Package textfn registers the functions on text and bytea.
package textfn
