// Package ir builds the logical plan while a statement is bound.
//
// At that stage an expression may contain placeholders that package planner does not define, such as subqueries and
// aggregate calls. A placeholder must have an Equal method, and a Rebuild method if it has operands. The planner's
// functions on expressions call these methods. No function changes an expression in place.
package ir
