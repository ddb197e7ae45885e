// Package sql is the front end: it turns SQL text into bound statements, whose queries are logical plans. It is the
// facade of its subpackages parse, which handles the text, and bind, which handles names and types.
//
// It may import planner, exec (for the function registry), catalog and sqlstate. It must not depend on the network, on
// plan fragments or on how tables are stored.
package sql
