// Package gatewaytest provides fake workers for the tests of the gateway's
// packages. The workers speak the internal protocol on loopback, and hooks inject
// failures. The package imports no other gateway package.
package gatewaytest
