// Package auth authenticates the clients of a gateway. It covers passwords and their hashes, single sign-on, the tokens
// that clients get for a login, and the gRPC interceptors that check them before a call reaches the service.
//
// It may import what gateway may, except sessions, statements and the coordinator. Authorization is the gateway's job.
package auth
