// Package raftlogger sends the Raft library's log messages to slog.
package raftlogger
