// Package readset records what a serializable transaction has read, and builds the queries that look for changes of it.
//
// A read is the filter of a scan, and not the rows that the scan has returned. It therefore also covers the rows that do not
// exist yet, such as the key of a lookup that has found nothing.
//
// Invariant: a Set only errs on the side of more rows. It drops the parts of a filter that could give another result at the
// commit. Beyond its memory limit, it widens the filters of a table to ranges, and then to the whole table.
package readset
