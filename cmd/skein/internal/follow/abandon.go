package follow

import (
	"cmp"
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/cmd/skein/internal/backup"
	"skein/internal/base/errtext"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
	"skein/sqlstate"
)

// A read that fails holds back the record of all tables. Once its table is dropped, nobody may be able to mend the cause,
// so the read gives way to a gap. But the moment before a drop is the one most often wanted, and must outlast an outage.
const (
	minFailures = 3
	// refusedPatience is for an error that does not pass by itself.
	refusedPatience = 5 * time.Second
	// remedyPatience counts from a drop after the poll, which presumably was the operator's answer to the failures.
	remedyPatience = 30 * time.Second
	outagePatience = 10 * time.Minute
)

// failures is a series of failed queries of one read, between which the cluster has answered polls.
type failures struct {
	count int
	since time.Time
	gone  time.Time // when the table was first seen to be gone
}

func (f failures) next() failures { return failures{f.count + 1, cmp.Or(f.since, time.Now()), f.gone} }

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

func (t *transfer) keepsFailing() bool {
	return !t.done && t.refusal != nil && t.failures.count >= minFailures
}

// isHopeless reports whether a read whose table is gone has used up its patience.
func (r *round) isHopeless(t *transfer, present *metastore.MetaSnapshot) bool {
	if isLasting(t.refusal) {
		return time.Since(t.failures.since) >= refusedPatience
	}
	replaced := slices.ContainsFunc(present.Tables, func(o *catalog.Table) bool {
		return o.Schema == t.table.Schema && o.Name == t.table.Name
	})
	isRemedy := r.current && t.until == 0 && !replaced
	failing := time.Since(t.failures.since)
	return isRemedy && min(failing, time.Since(t.failures.gone)) >= remedyPatience || failing >= outagePatience
}

// outlook is the catalog at a moment after the end of a round that cannot go on.
type outlook struct {
	at      int64
	catalog *metastore.MetaSnapshot
}

// abandonDropped gives up the failing reads whose tables are now dropped, replaced or excluded. The request holds their history.
func (f *follower) abandonDropped(ctx context.Context, request archiveproto.Request) error {
	r := f.round
	if !slices.ContainsFunc(r.pending, (*transfer).keepsFailing) {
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
	r.abandon(backup.Without(f.outlook.catalog, r.exclude))
	return nil
}

// abandon gives up the hopeless reads among those whose tables the present catalog lacks.
func (r *round) abandon(present *metastore.MetaSnapshot) {
	gone := slices.DeleteFunc(slices.Clone(r.pending), func(t *transfer) bool {
		return t.done || populated(tableOf(present, t.table.ID)) != nil
	})
	for _, t := range gone {
		t.failures.gone = cmp.Or(t.failures.gone, time.Now())
		if !t.keepsFailing() || !r.isHopeless(t, present) {
			continue
		}
		cause := errtext.WithoutHint(t.refusal)
		t.done, t.lost = true, "it was dropped, replaced or excluded before it could be read: "+cause
	}
}
