// Package linear checks the histories of clients for linearizability, in tests that inject faults into a cluster.
package linear
