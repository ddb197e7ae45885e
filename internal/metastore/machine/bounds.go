package machine

import (
	"skein/catalog"
	"skein/internal/metastore"
)

func init() {
	register(local|periodic, (*State).publishBounds)
	register(local|periodic, (*State).liftBounds)
}

func (s *State) publishBounds(r *metastore.PublishBounds) metastore.Answer {
	changed := false
	for _, b := range r.Bounds {
		last := s.tables.Bounds(b.Tablet)
		if record, _ := s.tables.FindTablet(b.Tablet); record != nil && (last == nil || last.Number < b.Number) {
			s.tables.PutBounds(b)
			changed = true
		}
	}
	if changed {
		s.NewVersion()
	}
	return s.Accepted(nil)
}

// liftBounds leaves a record without columns, whose number keeps a delayed PublishBounds from taking effect.
func (s *State) liftBounds(r *metastore.LiftBounds) metastore.Answer {
	changed := false
	for _, l := range r.Tablets {
		if record, _ := s.tables.FindTablet(l.Tablet); record != nil && l.IsDue(s.tables.Bounds(l.Tablet)) {
			s.tables.PutBounds(&catalog.TabletBounds{Tablet: l.Tablet, Number: l.Number})
			changed = true
		}
	}
	if changed {
		s.NewVersion()
	}
	return s.Accepted(nil)
}

// liftAllBounds is part of a recovery, in which a tablet may have lost its bounds, or the meta group their lifting.
func (s *State) liftAllBounds(before *metastore.MetaSnapshot) {
	for _, b := range before.Bounds {
		s.tables.PutBounds(&catalog.TabletBounds{Tablet: b.Tablet, Number: b.Number})
	}
}
