package tableset

import "skein/catalog"

// Bounds returns the last bounds of a tablet, or nil.
func (s *Set) Bounds(id catalog.TabletID) *catalog.TabletBounds { return s.bounds.Get(id) }

// PutBounds stores the bounds of a tablet.
func (s *Set) PutBounds(b *catalog.TabletBounds) {
	s.bounds.Put(b.Tablet, b)
	s.Write(recordBounds, uint64(b.Tablet), b)
}

// DropBounds deletes the bounds of tablets that have left their table.
func (s *Set) DropBounds(tablets []catalog.Tablet) {
	for i := range tablets {
		if id := tablets[i].ID; s.bounds.Get(id) != nil {
			s.bounds.Delete(id)
			s.Erase(recordBounds, uint64(id))
		}
	}
}
