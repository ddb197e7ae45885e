// Package flightserver implements the gateway's Flight and Flight SQL handlers. It
// decodes descriptors, tickets and parameters, answers metadata commands, and
// converts errors to gRPC statuses. It signs the handles of prepared statements
// and the tickets of queries, so that any gateway can serve them. It leaves
// compiling and executing to other packages.
package flightserver
