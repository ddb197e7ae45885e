// Package recordset has the ordered map in which the meta group's state keeps the records of one kind. Its
// operations cost what they change or return, and not what the map holds.
//
// A Set is a copy-on-write B-tree with an inverted index and a log of its changes. A List follows that log to keep the
// sorted slice of a snapshot. A branch records what it reads, and so can tell which later changes of its origin conflict
// with its own. Nothing here is safe for concurrent use.
package recordset
