// Package evaltest builds expressions and checks their results in tests.
package evaltest
