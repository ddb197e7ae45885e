package shred

// Pieces yields the pieces that a Reader of the plan may read, or with zones only those that Zones may read. One may repeat.
func (p *Plan) Pieces(zones bool) func(yield func(piece int) bool) {
	return func(yield func(int) bool) {
		for i := range p.steps {
			f := p.steps[i].field
			pieces := [...]int{f.presence, f.values, f.scales}
			if zones {
				pieces = [...]int{f.presence, f.bounds, none}
			}
			for _, piece := range pieces {
				if piece != none && !yield(piece) {
					return
				}
			}
		}
	}
}
