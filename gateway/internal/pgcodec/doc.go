// Package pgcodec converts between Skein's vectors and the text and binary formats of PostgreSQL's protocol: result
// rows, parameters, and the data of COPY. It depends on neither sockets nor the engine.
//
// A value that a format cannot represent is an error. Only a value that is stored in a column is rounded, as INSERT
// rounds it.
package pgcodec
