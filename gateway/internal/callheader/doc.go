// Package callheader reads and writes the headers that identify a client across calls.
//
// The authorization header carries both a login token and a session token, as
// "Bearer LOGIN~SESSION", because some drivers return no other header. Authentication
// and sessions change their parts independently, and proxies refuse a repeated
// authorization header. A Reply therefore collects the changes of a call and sends each
// header once.
package callheader
