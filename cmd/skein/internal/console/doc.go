// Package console serves the web console: a page that is embedded in the binary, and
// the JSON calls by which that page runs SQL.
//
// The console reaches the gateway only as a Flight SQL client, with the credentials
// of the browser's user. It has no privileges of its own. It keeps no state between
// requests, because the page holds the login token, the session token, and a single
// sign-on that is under way.
package console
