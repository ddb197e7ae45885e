// Package aggtest provides aggregation plans and reference implementations for tests.
package aggtest
