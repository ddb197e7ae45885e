package storage

import (
	"errors"
	"slices"

	"skein/storage/internal/chunks"
	"skein/storage/internal/command"
	"skein/storage/internal/segment"
)

// This file applies the commands that move spans. spanState explains them.

// changeSpans applies one such command. One that does not fit the state does nothing.
func (a *applier) changeSpans(c command.Command) (err error) {
	next := *a.replicated.spans
	switch c := c.(type) {
	case command.Cut:
		next.cuts = withoutCuts(next.cuts, 0, c.DropUpTo)
		if c.Add {
			next.cuts = withCut(next.cuts, a.replicated.counters.nextRow)
		}
	case command.Claim:
		a.claim(&next, c)
	case command.StageItem:
		err = a.stageItem(&next, c)
	case command.Offer:
		next.offer(c)
	case command.Install:
		err = a.install(&next, c)
	case command.Abandon:
		if next.isOpen(c.ClaimID) {
			a.voidClaim(&next)
			next.refusal = c.Reason
		}
	}
	a.replicated.spans, a.changedSpans = &next, true
	return errors.Join(err, a.set([]byte{keySpans}, next.encode()))
}

// withCut returns ascending cuts with one more, if there is room.
func withCut(cuts []uint64, id uint64) []uint64 {
	if at, found := slices.BinarySearch(cuts, id); !found && len(cuts) < maxCuts {
		return slices.Insert(slices.Clone(cuts), at, id)
	}
	return cuts
}

// withoutCuts returns the cuts outside [least, most].
func withoutCuts(cuts []uint64, least, most uint64) []uint64 {
	return slices.DeleteFunc(slices.Clone(cuts), func(id uint64) bool { return least <= id && id <= most })
}

func (s *spanState) isOpen(id command.ClaimID) bool { return s.open != nil && s.open.ClaimID == id }

// claim opens a claim. Only its install changes the cold spans, so what is checked here still holds then.
func (a *applier) claim(next *spanState, c command.Claim) {
	counters := &a.replicated.counters
	from, to := next.overlapping(c.First, c.End)
	fits := from == to // Rows that cool are not cold yet, and those that return are whole spans.
	if c.Object == "" {
		fits = from < to && next.cold[from].first >= c.First && next.cold[to-1].end <= c.End
	}
	if !fits || c.Number != next.claims+1 || c.First >= c.End || c.End > counters.nextRow || c.Items == 0 {
		return
	}
	a.voidClaim(next)
	next.claims, next.refusal = c.Number, ""
	next.open = &claim{Claim: c, firstItem: counters.nextSegment, parts: make([]uint32, c.Items)}
	counters.nextSegment += uint64(c.Items)
}

func (a *applier) voidClaim(next *spanState) {
	if next.open != nil {
		a.obsolete, next.open = append(a.obsolete, next.open.items()...), nil
	}
}

func (a *applier) stageItem(next *spanState, c command.StageItem) error {
	if !next.isOpen(c.ClaimID) || next.open.offer != nil || c.Item >= next.open.Items {
		return nil
	}
	isNext := c.Part == next.open.parts[c.Item] && c.Part < command.MaxParts
	if !isNext || len(c.Data) == 0 || len(c.Data) > 2*segment.MaxPartBytes {
		return nil
	}
	open := *next.open
	open.parts = slices.Clone(open.parts)
	open.parts[c.Item]++
	next.open = &open
	return a.set(chunks.PartKey(open.firstItem+uint64(c.Item), int(c.Part)), c.Data)
}

func (s *spanState) offer(c command.Offer) {
	if !s.isOpen(c.ClaimID) {
		return
	}
	open, parts := *s.open, uint32(0)
	for _, n := range open.parts {
		parts += n
	}
	if parts == c.Parts {
		open.offer, s.open = &c, &open
	}
}

// install changes the cold spans. It leaves the switch of the segments to compaction, because that reads and writes rows.
func (a *applier) install(next *spanState, c command.Install) (err error) {
	if !next.isOpen(c.ClaimID) || next.open.offer == nil {
		return nil
	}
	open := next.open
	from, to := next.overlapping(open.First, open.End)
	for _, gone := range next.cold[from:to] {
		err = errors.Join(err, a.delete(coldSpanKey(gone.first)))
	}
	var added []coldSpan
	next.cuts = withoutCuts(next.cuts, open.First, open.End)
	if open.returns() {
		next.cuts = withCut(withCut(next.cuts, open.First), open.End) // The rows are to cool together again.
	} else {
		added = []coldSpan{{open.First, open.End, open.Number, open.object()}}
		err = errors.Join(err, a.set(coldSpanKey(open.First), added[0].encode()))
	}
	next.cold, next.moved, next.open = slices.Concat(next.cold[:from], added, next.cold[to:]), max(next.moved, open.End), nil
	a.local.installed = append(slices.Clip(a.local.installed), open)
	return errors.Join(err, a.set(installedKey(open.Number), open.encode()))
}
