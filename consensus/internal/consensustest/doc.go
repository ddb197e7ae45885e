// Package consensustest has the table definitions and the environment that the tests
// of the consensus packages share.
package consensustest
