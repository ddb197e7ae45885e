// Package funcbind binds calls of scalar functions. It orders named arguments, supplies
// defaults, and handles the functions that the registry alone cannot resolve. Those become
// other expressions, or have types that depend on the values of constants.
//
// The package resolves no names, and reads neither the catalog nor the session. The caller
// binds every argument through Operands, and handles aggregates and window functions.
package funcbind
