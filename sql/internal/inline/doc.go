// Package inline matches a call to a SQL function, and puts its arguments into the bound body.
//
// The binder binds a body once for each call. It sees a constant argument itself, and a placeholder
// for any other. Substitution works on bound expressions, so no name can be captured.
package inline
