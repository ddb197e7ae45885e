// Package pgdiff evaluates expressions on Skein and on PostgreSQL and compares
// the results.
//
// Run reads the signatures from skein.functions, so a new function is covered
// without a change here. It adds every cast, the input formats of each type and
// the aggregates. Arguments are edge values, passed as constants or as columns.
// A difference fails the run unless known.go explains it.
//
// RunNumeric derives nested numeric expressions from a grammar, and allows no difference.
package pgdiff
