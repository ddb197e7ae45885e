package simulation

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	sm "github.com/lni/dragonboat/v4/statemachine"

	"skein/sqlstate"
)

// invariants hold in every snapshot. Each returns nil if the snapshot lacks its tables.
var invariants = []func(*snapshot) error{uniqueKeys, balancedAccounts, matchingEdition, wholeStock, noOrphans, noNulls}

// checkSnapshot ignores a snapshot whose reader was told that its definitions may be outdated.
func (c *session) checkSnapshot(seen *snapshot) {
	s := c.sim
	if c.warned {
		s.result.Counts["reads without a quorum"]++
		return
	}
	seen.ended = s.now()
	s.history.snapshots = append(s.history.snapshots, seen)
	for _, invariant := range invariants {
		if err := invariant(seen); err != nil {
			s.failf("%v, in %s", err, seen.reader)
		}
	}
}

// column returns the sorted values of a column.
func (s *snapshot) column(table, name string) []int64 {
	var values []int64
	for _, r := range s.tables[table] {
		values = append(values, r[slices.Index(columns[table], name)])
	}
	slices.Sort(values)
	return values
}

func (s *snapshot) has(table string) bool {
	_, read := s.tables[table]
	return read
}

func uniqueKeys(s *snapshot) error {
	for _, key := range []string{"scratch.id", "ledger.id", "accounts.id", "parents.id", "parents.code", "children.id"} {
		table, name, _ := strings.Cut(key, ".")
		if values := s.column(table, name); len(slices.Compact(slices.Clone(values))) != len(values) {
			return fmt.Errorf("duplicate: %s has %v", key, values)
		}
	}
	return nil
}

func balancedAccounts(s *snapshot) error {
	if !s.has("accounts") {
		return nil
	}
	balances, booked := map[int64]int64{}, map[int64]int64{}
	for _, r := range s.tables["accounts"] {
		balances[r[0]] = r[1]
	}
	for id := range int64(accountCount) {
		booked[id] = 0
	}
	for _, r := range s.tables["ledger"] {
		booked[r[1]] -= r[3]
		booked[r[2]] += r[3]
	}
	if !maps.Equal(balances, booked) {
		return fmt.Errorf("torn transfer: the balances are %v, but the ledger adds up to %v", balances, booked)
	}
	return nil
}

func matchingEdition(s *snapshot) error {
	edition, prices := s.column("edition", "n"), s.column("prices", "n")
	if s.has("edition") && (len(edition) != 1 || !slices.Equal(edition, prices)) {
		return fmt.Errorf("torn definition: edition %v has the prices of edition %v", edition, prices)
	}
	return nil
}

func wholeStock(s *snapshot) error {
	ids := s.column("stock", "id")
	if s.whole && s.has("stock") && (len(ids) != stockCount || len(slices.Compact(slices.Clone(ids))) != stockCount) {
		return fmt.Errorf("torn move: the stock tables hold the rows %v of %d", ids, stockCount)
	}
	return nil
}

func noOrphans(s *snapshot) error {
	parents := s.column("parents", "id")
	for _, child := range s.tables["children"] {
		if !slices.Contains(parents, child[1]) {
			return fmt.Errorf("orphan: child %d has parent %d, but the parents are %v", child[0], child[1], parents)
		}
	}
	return nil
}

// noNulls holds because the transaction that adds a column also fills it.
func noNulls(s *snapshot) error {
	for _, table := range slices.Sorted(maps.Keys(s.tables)) {
		if slices.ContainsFunc(s.tables[table], func(r row) bool { return slices.Contains(r, null) }) {
			return fmt.Errorf("torn migration: table %s has a column that is not filled", table)
		}
	}
	return nil
}

// recoveryTime is how long the cluster may take to serve all tables after the last fault.
const recoveryTime = 2 * time.Minute

// checkEnd takes a last backup, and compares all snapshots with the outcomes of the writes.
func (s *simulation) checkEnd() {
	c := &session{sim: s, name: "audit", timeout: recoveryTime}
	defer c.close()
	s.eventually(func() (err error) {
		c.connect()
		c.warned = false
		if err := backUp(c, topic{}); err != nil {
			return fmt.Errorf("no backup succeeds: %w", err)
		}
		s.history.generations, err = c.readGenerations()
		if err == nil && c.warned {
			err = errors.New("a gateway still lacks the quorum")
		}
		return err
	})
	s.stopGateways() // The workers must finish alone whatever is left.
	s.eventually(s.settled)
	s.eventually(s.swept)
	for _, violation := range s.history.violations() {
		s.failf("%v", violation)
	}
}

func (s *simulation) eventually(condition func() error) {
	deadline := s.now() + recoveryTime
	for err := condition(); err != nil; err = condition() {
		if s.now() > deadline {
			s.failf("stuck: %v after the last fault, %v", recoveryTime, err)
			return
		}
		time.Sleep(time.Second)
	}
}

// settled returns nil if all replicas work, and no transaction has left anything behind.
func (s *simulation) settled() error {
	for _, w := range s.workers {
		if metadata := w.node.Meta().Local(); len(metadata.CommitRecords) > 0 {
			return fmt.Errorf("the meta group keeps the commit record of %s", metadata.CommitRecords[0].Txn)
		} else if len(metadata.Dropped) > 0 {
			return fmt.Errorf("the dropped table %d still has tablets", metadata.Dropped[0].Table.ID)
		} else if len(metadata.Moves) > 0 {
			return fmt.Errorf("the move of tablet %d is in phase %s", metadata.Moves[0].Tablet, metadata.Moves[0].Phase)
		}
		for _, status := range w.node.Host().Tablets() {
			tablet, open := w.node.Host().Tablet(status.Tablet)
			switch {
			case !open:
				return fmt.Errorf("tablet %d is not open on %s: %s", status.Tablet, w.name, status.Failure)
			case len(tablet.InDoubt()) > 0:
				return fmt.Errorf("tablet %d on %s is in doubt about %s", status.Tablet, w.name, tablet.InDoubt()[0].Txn)
			case tablet.CommitRecordCount() > 0 && !w.node.Meta().Local().Replaced(status.Tablet):
				return fmt.Errorf("tablet %d on %s keeps the commit record of %s", status.Tablet, w.name, tablet.CommitRecords()[0].Txn)
			case len(tablet.Staged()) > 0:
				return fmt.Errorf("tablet %d on %s keeps the staged rows of %s", status.Tablet, w.name, tablet.Staged()[0].Txn)
			}
		}
	}
	return nil
}

// violations compares the snapshots with the writes and with each other.
func (h *history) violations() (found []error) {
	var ledgers []*snapshot
	for _, seen := range h.snapshots {
		if seen.has("ledger") {
			ledgers = append(ledgers, seen)
		}
		for _, w := range h.writes {
			if err := h.checkWrite(seen, w); err != nil {
				found = append(found, fmt.Errorf("%w, in %s", err, seen.reader))
			}
		}
	}
	found = append(found, h.readsThatWentBack()...)
	for _, p := range h.posts {
		if err := h.checkPost(p); err != nil {
			found = append(found, err)
		}
	}
	// The ledger only grows, so of any two snapshots one contains the other.
	slices.SortStableFunc(ledgers, func(a, b *snapshot) int { return cmp.Compare(len(a.tables["ledger"]), len(b.tables["ledger"])) })
	for i := 1; i < len(ledgers); i++ {
		larger := ledgers[i].column("ledger", "id")
		for _, id := range ledgers[i-1].column("ledger", "id") {
			if !slices.Contains(larger, id) {
				found = append(found, fmt.Errorf("forked history: %s has write %d, and %s has others without it", ledgers[i-1].reader, id, ledgers[i].reader))
			}
		}
	}
	return found
}

// readsThatWentBack checks that what one read has seen of a table that only grows, every later read sees.
func (h *history) readsThatWentBack() (found []error) {
	for _, table := range []string{"ledger", "marks"} {
		reads := slices.DeleteFunc(slices.Clone(h.snapshots), func(s *snapshot) bool { return !s.has(table) })
		for _, later := range reads {
			ids := later.column(table, "id")
			lacks := func(id int64) bool { return !slices.Contains(ids, id) }
			for _, earlier := range reads {
				if earlier.ended < later.began && slices.ContainsFunc(earlier.column(table, "id"), lacks) {
					found = append(found, fmt.Errorf("read went back: %s lacks a row of %s that %s had", later.reader, table, earlier.reader))
				}
			}
		}
	}
	return found
}

func (h *history) checkWrite(seen *snapshot, w *write) error {
	ids := seen.column(w.table, columns[w.table][0])
	switch visible := slices.Contains(ids, w.id); {
	case visible && w.outcome == aborted:
		return fmt.Errorf("aborted write: %s has write %d, which failed", w.table, w.id)
	case visible || !seen.has(w.table) || !w.acknowledgedBefore(seen.began):
		return nil
	case w.table == "edition" && slices.ContainsFunc(h.writes, func(later *write) bool {
		return slices.Contains(ids, later.id) && !later.acknowledgedBefore(w.began)
	}):
		return nil // It was overwritten.
	}
	return fmt.Errorf("lost write: %s lacks write %d, which was acknowledged at %.6f", w.table, w.id, w.ended.Seconds())
}

// unexpectedErrors are those that neither a fault nor a concurrent statement explains.
var unexpectedErrors = []sqlstate.Code{
	sqlstate.InternalError, sqlstate.DataCorrupted, sqlstate.ProtocolViolation, sqlstate.InvalidAuthorization,
	sqlstate.SyntaxError, sqlstate.FeatureNotSupported, sqlstate.UndefinedColumn, sqlstate.NotNullViolation, sqlstate.ActiveTransaction,
}

func (s *simulation) checkError(statement string, err error) {
	switch code := sqlstate.CodeOf(err); {
	case errors.Is(err, errNoAnswer):
	case code == sqlstate.FeatureNotSupported && strings.Contains(statement, "* FROM"): // a new column since GetFlightInfo
	case code == sqlstate.FeatureNotSupported && strings.Contains(statement, "merge_tablets"): // a replica has moved meanwhile
	case slices.Contains(unexpectedErrors, code):
		s.failf("unexpected error: %s: %v", statement, err)
	default:
		s.result.Counts["error "+string(code)]++
	}
}

// checkAgreement compares the result of a log entry with that on the replica that applied it first.
func (s *simulation) checkAgreement(r *replica, applied sm.Entry) {
	e := &r.group.log[applied.Index-1]
	if e.result == nil {
		e.result = &applied.Result
	} else if e.result.Value != applied.Result.Value || !bytes.Equal(e.result.Data, applied.Result.Data) {
		s.failf("replicas differ: entry %d/%d gives %q on %s, and %q elsewhere", r.group.id, applied.Index, applied.Result.Data, r.host.process.name, e.result.Data)
	}
}
