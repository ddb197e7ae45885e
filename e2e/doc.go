// Package e2e holds the end-to-end tests. They build the skein binary, run it
// as one process or as a cluster on the loopback interface, and use it through
// its command line and through Flight SQL.
//
// Package harness starts the processes and clusters. The module in adbc has the tests that
// need ADBC's driver. The SQL suites are in testdata/slt. Data directories of released versions are in
// testdata/released.
package e2e
