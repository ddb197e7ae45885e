package physical

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/planner/internal/logical"
)

// Root returns the one fragment without an outgoing exchange, nil if there is
// none.
func (p *Plan) Root() *Fragment {
	produces := make([]bool, len(p.Fragments))
	for _, x := range p.Exchanges {
		produces[x.Producer] = true
	}
	for i, f := range p.Fragments {
		if !produces[i] {
			return f
		}
	}
	return nil
}

// Fragment returns a fragment by id, nil if there is none.
func (p *Plan) Fragment(id FragmentID) *Fragment {
	if int(id) >= len(p.Fragments) {
		return nil
	}
	return p.Fragments[id]
}

// ExchangesFrom returns the exchanges that a fragment produces, by id.
func (p *Plan) ExchangesFrom(producer FragmentID) []*Exchange {
	var out []*Exchange
	for _, x := range p.Exchanges {
		if x.Producer == producer {
			out = append(out, x)
		}
	}
	return out
}

// ExchangesInto returns the exchanges that a fragment consumes, by producer.
func (p *Plan) ExchangesInto(consumer FragmentID) []*Exchange {
	var out []*Exchange
	for _, x := range p.Exchanges {
		if x.Consumer == consumer {
			out = append(out, x)
		}
	}
	slices.SortStableFunc(out, func(a, b *Exchange) int { return cmp.Compare(a.Producer, b.Producer) })
	return out
}

// Tablets returns the tablets that the fragment scans or writes, without repeats. They
// share a worker, and a worker that runs the fragment must host all of them.
func (f *Fragment) Tablets() []catalog.TabletID {
	var ids []catalog.TabletID
	for _, op := range f.Operators {
		switch op := op.(type) {
		case *TabletScan:
			if !op.Table.System {
				ids = append(ids, op.Tablets()...)
			}
		case *TabletWrite:
			if op.Group != nil {
				ids = append(ids, op.Group.Tablets...)
			}
		}
	}
	seen := make(map[catalog.TabletID]bool, len(ids))
	return slices.DeleteFunc(ids, func(id catalog.TabletID) bool {
		repeated := seen[id]
		seen[id] = true
		return repeated
	})
}

// FrequentKeys are the frequent keys of the exchanges that leave a fragment: Spread and
// Copied of the first partition's.
func FrequentKeys(exchanges []*Exchange) (spread, copied []*logical.Literal) {
	for _, x := range exchanges {
		if x.Partition == 0 {
			return x.Spread, x.Copied
		}
	}
	return nil, nil
}
