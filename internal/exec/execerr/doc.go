// Package execerr defines the errors that all parts of the execution engine share, and
// converts panics to errors. Every error that it creates has a SQLSTATE.
package execerr
