// Package flightserver implements the gateway's Flight and Flight SQL handlers. It
// decodes descriptors, tickets and parameters, answers metadata commands, and
// converts errors to gRPC statuses. It owns the handles of prepared statements and
// of unfetched or polled queries. It leaves compiling and executing to other
// packages.
package flightserver
