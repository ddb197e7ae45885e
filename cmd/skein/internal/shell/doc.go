// Package shell is `skein sql`: it reads SQL statements and backslash commands from a terminal or a script, runs the
// statements on a Flight SQL server, and prints the results.
//
// It reaches the server only through package client. Table descriptions need Skein's system tables. Everything else
// works with any Flight SQL server.
package shell
