package follow

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"skein/catalog"
	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backup"
	"skein/cmd/skein/internal/backupstore"
	"skein/cmd/skein/internal/replay"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
)

// round collects the content of the next record. It does no I/O, and outlives a failure, so that no finished read is
// repeated.
type round struct {
	after, upTo int64
	current     bool // see interval
	// quiet is the moment up to which nothing has changed. The round needs no history before it.
	quiet int64

	exclude []backup.Pattern
	// whole is the catalog as of upTo, and included is that without the exclusions.
	whole, included *metastore.MetaSnapshot
	versions        []archiveproto.Version
	// positions are those of this round, and recorded those that the archive already has.
	positions, recorded map[catalog.SequenceID]archiveproto.Position
	// resets lead from the start of the round to positions.
	resets []archiveproto.Reset

	pending, fetched []*transfer
	open             map[catalog.TableID]loss
	ended            []loss
}

// transfer is a read with its outcome.
type transfer struct {
	read
	done          bool
	lost          string // why the history is gone, or ""
	files         []backupstore.File
	rows, deletes int64
	refusal       error // of the query in this attempt
	failures      failures
}

// newRound starts a round at a moment, with the catalog of that moment.
func newRound(at int64, c *metastore.MetaSnapshot, exclude []backup.Pattern) *round {
	return (&round{upTo: at, exclude: exclude, whole: c, included: backup.Without(c, exclude)}).next()
}

// next returns the round that follows r's record.
func (r *round) next() *round {
	return &round{
		after: r.upTo, upTo: r.upTo, quiet: r.upTo, exclude: r.exclude, whole: r.whole, included: r.included,
		positions: map[catalog.SequenceID]archiveproto.Position{}, recorded: r.positions, open: map[catalog.TableID]loss{},
	}
}

// extend adds the interval of a reply, and plans its reads. The earlier ones must be settled.
func (r *round) extend(reply *archiveproto.Reply, current bool) {
	in := interval{after: r.upTo, upTo: reply.UpTo, catalog: r.included, written: reply.Written, current: current}
	for _, v := range reply.Versions {
		before := r.included
		r.whole = archiveproto.Apply(r.whole, v.Delta)
		r.included = backup.Without(r.whole, r.exclude)
		if len(r.exclude) > 0 {
			v.Delta, _ = archiveproto.Diff(before, r.included)
		}
		if !v.Empty() {
			in.versions = append(in.versions, v)
		}
	}
	r.upTo, r.current, r.versions = reply.UpTo, current, append(r.versions, in.versions...)
	if in.upTo > in.after { // A gateway whose clock lags answers with an empty interval, and without positions.
		r.addPositions(in, reply.Positions, reply.Resets)
	}
	reads, ended := plan(in, r.open)
	for _, read := range reads {
		r.pending = append(r.pending, &transfer{read: read})
	}
	for _, l := range ended {
		delete(r.open, l.table.ID)
	}
	r.ended = append(r.ended, ended...)
}

// addPositions keeps the latest position and the resets of each sequence that is not excluded.
func (r *round) addPositions(in interval, positions []archiveproto.Position, resets []archiveproto.Reset) {
	included := make(map[catalog.SequenceID]bool, len(positions))
	for _, q := range in.catalog.Sequences {
		included[q.ID] = true
	}
	for _, v := range in.versions {
		for _, q := range v.Sequences.Changed {
			included[q.ID] = true
			delete(r.recorded, q.ID) // A restore may start from a base that lacks this definition.
		}
	}
	for _, p := range positions {
		if included[p.ID] {
			r.positions[p.ID] = p
		}
	}
	// The reply repeats the resets that lay beyond the last one's interval.
	r.resets = archiveproto.LimitResets(slices.DeleteFunc(r.resets, func(x archiveproto.Reset) bool { return x.Committed > in.after }))
	for _, x := range resets {
		if included[x.ID] {
			r.resets = append(r.resets, x)
			delete(r.recorded, x.ID) // A base may have a position from before the reset.
		}
	}
}

// settle takes the outcomes of the pending transfers, which must all be done.
func (r *round) settle() {
	var last loss
	for _, t := range r.pending {
		switch {
		case last.table != nil && last.table.ID == t.table.ID && last.before == t.until: // It builds on lost rows.
		case t.lost != "":
			if last = (loss{t.table, t.after, t.until, t.lost}); t.until == 0 {
				r.open[t.table.ID] = last
			} else {
				r.ended = append(r.ended, last)
			}
		case t.rows > 0 || t.reason != "":
			r.fetched = append(r.fetched, t)
		}
	}
	r.pending = nil
	if !r.changed() {
		r.quiet = r.upTo
	}
}

// changed reports whether the round has more than positions of sequences.
func (r *round) changed() bool {
	return len(r.versions)+len(r.fetched)+len(r.open)+len(r.ended) > 0
}

// gaps merges the losses that overlap, and returns a reason for each gap.
func (r *round) gaps() (gaps []archive.Gap, reasons []string) {
	losses := slices.SortedStableFunc(slices.Values(r.ended), func(a, b loss) int { return cmp.Compare(a.after, b.after) })
	for _, l := range losses {
		if last := len(gaps) - 1; last >= 0 && l.after < gaps[last].Before {
			gaps[last].Before = max(gaps[last].Before, l.before)
			continue
		}
		gaps = append(gaps, archive.Gap{After: l.after, Before: l.before})
		reasons = append(reasons, fmt.Sprintf("table %s: %s", l.table.QualifiedName(), l.cause))
	}
	return gaps, reasons
}

// record returns the round as the record that follows last. No transfer may be pending, and no loss open.
func (r *round) record(last *archive.Header) *archive.Record {
	out := &archive.Record{Header: archive.Header{Chain: last.Chain, Cluster: last.Cluster, Fingerprint: last.Fingerprint, After: r.after, UpTo: r.upTo}}
	out.Gaps, out.Reasons = r.gaps()
	for _, l := range r.ended {
		out.Losses = append(out.Losses, archive.Loss{Table: l.table.ID, Gap: archive.Gap{After: l.after, Before: l.before}})
	}
	out.Versions, out.Resets = r.versions, r.resets
	for _, id := range slices.Sorted(maps.Keys(r.positions)) {
		if p := r.positions[id]; p != r.recorded[id] {
			out.Positions = append(out.Positions, p)
		}
	}
	for _, t := range slices.SortedStableFunc(slices.Values(r.fetched), func(a, b *transfer) int { return cmp.Compare(a.table.ID, b.table.ID) }) {
		if n := len(out.Tables); n == 0 || out.Tables[n-1].ID != t.table.ID {
			out.Tables = append(out.Tables, archive.Table{ID: t.table.ID})
		}
		entry := &out.Tables[len(out.Tables)-1]
		if t.reason != "" {
			entry.Copies = append(entry.Copies, archive.Copy{At: t.upTo, Columns: replay.ColumnIDs(t.table), Files: t.files})
		} else {
			entry.Changes = append(entry.Changes, archive.Changes{
				After: t.after, UpTo: t.upTo, Columns: replay.ColumnIDs(t.table), Files: t.files, Inserts: t.rows - t.deletes, Deletes: t.deletes,
			})
		}
	}
	return out
}

// baseCatalog returns the catalog for a base backup at the round's end. Versions do not move sequences, and later
// records omit a position that stays the same, so the base must have the positions.
func (r *round) baseCatalog() *metastore.MetaSnapshot {
	c := *r.whole
	c.Sequences = archiveproto.PlaceAll(c.Sequences, r.upTo, r.resets, r.positions)
	return &c
}
