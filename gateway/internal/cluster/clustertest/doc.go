// Package clustertest connects a cluster client to the fake workers of package
// gatewaytest.
package clustertest
