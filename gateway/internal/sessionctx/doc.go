// Package sessionctx finds the session of a gRPC call. It exchanges session
// tokens, derives the Scope in which names are resolved, and drops a session's
// temporary tables when the session ends. Package session stores the sessions and
// knows nothing of gRPC.
package sessionctx
