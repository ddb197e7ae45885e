// Package typecheck applies casts, operators and scalar functions to bound expressions.
// It resolves overloads and inserts implicit casts. It resolves no column or table
// names.
//
// String constants, NULL and parameters start untyped and take a type from their
// context. The caller must convert each untyped expression before it enters a plan.
package typecheck
