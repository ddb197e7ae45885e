// Package follow is skein backup --follow. It appends a cluster's changes to the archive of a location.
//
// A round builds one record, in this pipeline:
//
//	poll     asks the cluster for the catalog's versions and the written tables of the next interval
//	plan     derives the copies and change reads from those, without I/O
//	fetch    streams the rows into files
//	confirm  checks that the cluster still has the history that was polled
//	append   writes the record, which is the only commit point
//
// The first three steps repeat while nothing has changed, and after a table has lost its history. Base backups,
// pruning and verification run beside the rounds. The package keeps these invariants:
//
//   - For each moment of a record outside its gaps, each table has a copy or a base at or before that moment, and all
//     changes in between. A read that fails for another reason than lost history holds back the whole record,
//     unless its table is gone.
//   - The end of a record is in no gap. So the last header and the cluster's catalog are enough to resume.
//   - The cluster's clock decides what a record covers and when a base is due. The local clock only paces the work.
//   - All rows come from the cluster that the location belongs to.
//   - Memory does not depend on the number of rows.
package follow
