// Package ops serves a process's liveness, readiness and metrics over HTTP, and measures every Flight call.
//
// It must import no other package of Skein, and is independent of what the process serves.
package ops
