// Package ddltext writes catalog entries as SQL: tables, columns, constraints and views.
//
// Binding a written statement yields the same definition, without its ids. The package has
// no state, and finds other relations only through a function that the caller passes.
package ddltext
