// Package eval compiles planner expressions and evaluates them over batches. It also
// folds constants and binds parameters.
//
// Conditional expressions evaluate each branch only for the rows that reach it. An
// unselected row never raises an error.
package eval
