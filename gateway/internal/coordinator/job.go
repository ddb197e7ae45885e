package coordinator

import (
	"skein/catalog"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sqlstate"
)

// Job is a query that is ready to run: a template with parameter values, or a tree without parameters.
type Job struct {
	// Root is the optimized tree.
	Root planner.Node
	// Templates has the distributed plans. If it is nil or stale, Root is distributed again.
	Templates *Templates
	// Values are the values of the template's parameters, by ordinal.
	Values []*planner.Literal
	// Args are the parameters as the client sent them, for error messages.
	Args []*planner.Literal
	// Results has the intermediate results that Root scans. It may be nil.
	Results *Results
	// Needs are the privileges that the tickets of direct endpoints require.
	Needs []privilege.Need
	// Background lets all other queries use the processors first.
	Background bool
	// ForChange says that the query feeds a write to a table. Workers then do not cache a large source.
	ForChange bool
	// LocksRow lets a lookup lock its row for the change that follows. The caller runs inside txn.Transaction.Write.
	LocksRow bool

	// target and write are set if workers stage the rows.
	target *planner.WriteTarget
	write  *pb.WriteHeader
	// files is set if the rows go to files.
	files *planner.FileWrite
	// redacted says that Root has values or errors from files that the role may not read.
	redacted bool
	// unusableBounds has the tablets that the plan must not skip by their bounds.
	unusableBounds map[catalog.TabletID]bool
	// unbounded says that it must skip no tablet by its bounds.
	unbounded bool
}

// Binder returns the binder that substitutes Values, or nil if there are none.
func (j *Job) Binder() planner.Binder {
	if j.Values == nil {
		return nil
	}
	return exec.Binder(j.Values)
}

// ScannedTables appends the tables that a tree reads to list.
func ScannedTables(n planner.Node, list []*catalog.Table) []*catalog.Table {
	if scan, ok := n.(*planner.Scan); ok && scan.Files == nil {
		list = append(list, scan.Table)
	}
	for _, input := range n.Inputs() {
		list = ScannedTables(input, list)
	}
	return list
}

// tooLarge returns the error of a query that does not fit into a message to a worker. It names the longest parameter,
// which is the usual cause, because the length of a statement's text is limited.
func (j *Job) tooLarge(size *flightproto.SizeError) error {
	if j.target != nil {
		return ErrWriteTooLarge
	}
	err := sqlstate.New(sqlstate.ProgramLimitExceeded, "the query takes %d bytes with its parameters, at most %d are possible", size.Size, size.Limit)
	longest, most := 0, 0
	for i, value := range j.Args {
		if n := textBytes(value); n > most {
			longest, most = i+1, n
		}
	}
	if longest == 0 {
		return err
	}
	return err.WithDetail("Parameter $%d has %d bytes.", longest, most)
}

// textBytes is the length of a text or of bytes, 0 for other values.
func textBytes(l *planner.Literal) int {
	switch v := l.Value.(type) {
	case string:
		return len(v)
	case []byte:
		return len(v)
	}
	return 0
}
