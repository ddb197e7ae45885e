// Package pgserver serves PostgreSQL's protocol. It translates messages for package engine, and has
// no SQL logic of its own.
//
// Each connection has one goroutine. It reads the startup message, logs the client in, opens a session,
// and then answers the client's messages until either side ends the connection. A connection that is busy for
// long has a second one that reads ahead. A large result is written by a third, while its query runs.
//
// The executions of a write that a client repeats without waiting are collected in a pipeline, and run in batches.
package pgserver
