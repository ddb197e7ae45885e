// Package signin gets tokens from an OpenID Connect provider: by the device flow for `skein login`, and by the
// code flow for the console. It also stores and refreshes the tokens of `skein login`.
//
// Skein is a public client, so no request has a secret. Only a gateway decides whether a token is valid.
// No error holds a token, and a provider's text is quoted in errors.
package signin
