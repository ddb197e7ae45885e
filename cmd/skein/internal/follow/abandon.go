package follow

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"skein/cmd/skein/internal/backup"
	"skein/internal/archiveproto"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// A read that fails holds back the record of all tables. Once its table is dropped, nobody may be able to mend the cause,
// so the read gives way to a gap. But the moment before a drop is the one most often wanted, and must outlast an outage.
const (
	minFailures = 3
	// refusedPatience is for an error that does not pass by itself.
	refusedPatience = 5 * time.Second
	// remedyPatience is for a table that was dropped after the poll, presumably because it cannot be read.
	remedyPatience = 30 * time.Second
	outagePatience = 10 * time.Minute
)

// failures is a series of failed queries of one read, between which the cluster has answered polls.
type failures struct {
	count int
	since time.Time
}

func (f failures) next() failures { return failures{f.count + 1, cmp.Or(f.since, time.Now())} }

// excuseFailures starts all series again, because the cluster fails as a whole.
func (r *round) excuseFailures() {
	for _, t := range r.pending {
		t.failures = failures{}
	}
}

// isLasting reports whether the error of a query is about its table, and does not pass by itself.
func isLasting(err error) bool {
	lasting := []sqlstate.Code{sqlstate.InsufficientPrivilege, sqlstate.UndefinedTable, sqlstate.DataCorrupted}
	return slices.Contains(lasting, sqlstate.CodeOf(err))
}

// keepsFailing reports whether a read has used up the patience that it gets if its table is dropped.
func (r *round) keepsFailing(t *transfer) bool {
	patience := outagePatience
	if isLasting(t.refusal) {
		patience = refusedPatience
	} else if r.current && t.until == 0 {
		patience = remedyPatience
	}
	return !t.done && t.refusal != nil && t.failures.count >= minFailures && time.Since(t.failures.since) >= patience
}

// outlook is the catalog at a moment after the end of a round that cannot go on.
type outlook struct {
	at      int64
	catalog *metastore.MetaSnapshot
}

// abandonDropped gives up the failing reads whose tables are now dropped, replaced or excluded. The request holds their history.
func (f *follower) abandonDropped(ctx context.Context, request archiveproto.Request) error {
	r := f.round
	if !slices.ContainsFunc(r.pending, r.keepsFailing) {
		return nil
	}
	f.outlook = cmp.Or(f.outlook, &outlook{r.upTo, r.whole})
	for more := true; more; {
		request.After, request.Until = f.outlook.at, 0
		reply, err := f.ask(ctx, request)
		if err != nil {
			return err
		}
		for _, v := range reply.Versions {
			f.outlook.catalog = archiveproto.Apply(f.outlook.catalog, v.Delta)
		}
		f.outlook.at, more = reply.UpTo, reply.More
	}
	present := backup.Without(f.outlook.catalog, r.exclude)
	for _, t := range r.pending {
		if r.keepsFailing(t) && populated(tableOf(present, t.table.ID)) == nil {
			cause, _, _ := strings.Cut(t.refusal.Error(), ". Hint: ")
			t.done, t.lost = true, "it was dropped, replaced or excluded before it could be read: "+cause
		}
	}
	return nil
}
