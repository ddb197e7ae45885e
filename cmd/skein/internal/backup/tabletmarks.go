package backup

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/proto/backupproto"
	"skein/internal/schema/roworigin"
)

// tabletMarks says which row ids of a table still stand for the same rows. It shows a tablet that has lost the end of its
// log while the meta group has not, which a proof cannot. See roworigin.Mark.
type tabletMarks struct {
	// own has the mark that vouches for the ids which this backup has of each tablet.
	own map[catalog.TabletID]roworigin.Mark
	// held has the marks that the tablets are known to have.
	held map[roworigin.Mark]bool
}

// markTablets marks the tablets whose ids were listed, and asks them for the marks of the files that the chunks might reuse.
// kept has the marks of the other tablets.
func (tc *tableCopy) markTablets(ctx context.Context, chunks []chunk, kept []roworigin.Mark) (tabletMarks, error) {
	marks := tabletMarks{own: map[catalog.TabletID]roworigin.Mark{}, held: map[roworigin.Mark]bool{}}
	marks.add(kept)
	if len(chunks) == 0 || !tc.listed.Load() {
		return marks, nil
	}
	ask := map[roworigin.Mark]bool{}
	for _, k := range chunks {
		for _, c := range tc.candidatesFor(k) {
			for _, m := range c.Source.TabletMarks {
				ask[m] = true
			}
		}
	}
	request := backupproto.MarkTabletsRequest{Table: tc.table.ID, Skip: slices.Collect(maps.Keys(marks.own)), Ask: slices.Collect(maps.Keys(ask))}
	var reply backupproto.MarkTabletsReply
	if err := runAction(ctx, tc.client, backupproto.ActionMarkTablets, request, &reply); err != nil {
		return marks, err
	}
	marks.add(reply.Added)
	for _, m := range reply.Found {
		marks.held[m] = true
	}
	return marks, nil
}

func (t tabletMarks) add(own []roworigin.Mark) {
	for _, m := range own {
		t.own[m.Tablet], t.held[m] = m, true
	}
}

// hold reports whether the tablets have all marks of a file.
func (t tabletMarks) hold(marks []roworigin.Mark) bool {
	return len(marks) > 0 && !slices.ContainsFunc(marks, func(m roworigin.Mark) bool { return !t.held[m] })
}

// of returns the marks of the tablets that have a chunk. It fails if one of them was replaced before it was marked.
func (t tabletMarks) of(k chunk) (marks []roworigin.Mark, _ error) {
	for _, p := range k.parts {
		m, ok := t.own[catalog.TabletID(p.Tablet)]
		if !ok {
			return nil, errTabletChanged
		}
		marks = append(marks, m)
	}
	return marks, nil
}

// all returns the mark of each tablet.
func (t tabletMarks) all() []roworigin.Mark {
	return slices.SortedFunc(maps.Values(t.own), func(a, b roworigin.Mark) int { return cmp.Compare(a.Tablet, b.Tablet) })
}
