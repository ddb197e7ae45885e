// Package session holds the state that a gateway keeps for a client between calls: the settings of SET and of Flight's
// session options, and whether it has temporary tables. A session is found by the token that the client sends with each
// call. An idle session expires.
//
// The package may import what gateway may, except gRPC, statements and the coordinator. The gateway passes it tokens,
// and gets a callback for each session that ends.
package session
