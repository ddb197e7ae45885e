// Package auth tells who makes a call to a gateway: passwords and their hashes,
// single sign-on, the tokens that clients get for a login, and the interceptors
// that check them before a call reaches the service.
//
// It may import what gateway may, and must never know sessions, statements or the
// coordinator: who may do what is for the gateway to decide.
package auth
