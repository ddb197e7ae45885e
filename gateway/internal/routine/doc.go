// Package routine runs DO blocks, procedures and PL/pgSQL functions on the gateway.
//
// A Run belongs to one statement of a client, and interprets the trees of package plpgsql. Each SQL statement in them is
// compiled and executed like a client's, with the values of the variables as constants. An expression that reads only
// variables needs no statement: it is compiled once, and evaluated on a batch of one row.
//
// A function is called by the binder, while its statement is compiled. See bind.Calls. For example, x := f(1) + 1 compiles
// SELECT f(1) + 1. The binder asks the Run for f(1), which runs in a new frame, and then goes on with that constant.
//
// All statements of a Run are in one transaction at a time. That is the session's, within a savepoint, or else the Run's own,
// which COMMIT can replace. An exception block is a savepoint too.
package routine
