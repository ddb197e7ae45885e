// Package archive tests `skein backup --follow` and `skein restore --to` with real processes.
//
// The tests share one check: a restored database has the rows of its source AS OF the restored moment, and the
// definitions that the source showed then. Its sequences are at or beyond their positions of that moment.
package archive
