// Package syntax reads PostgreSQL syntax trees and reports errors at their locations.
//
// The binder names the fields that it handles in each node. Reporter.OnlyFields refuses
// all others, so no clause is silently ignored.
package syntax
