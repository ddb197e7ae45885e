// Package contracttest checks every registered aggregate function with the binder, the operators
// and the wire format. As a test of package aggregate, it would compile all of those a second time.
package contracttest
