package textcol

// KeepKindOf forgets the values that would make a column text, if its first values are all numbers, dates or booleans.
// Such values then fail to convert. Later values of the same kind still widen the type.
func (p *Profile) KeepKindOf(first *Profile) {
	p.patterns.miss &^= first.patterns.all()
	switch k := first.classes &^ spelledNull; {
	case k == 0:
	case k.isBoolean():
		p.classes &= k | trueFalse | spelledNull
	case k.only(numbers):
		p.classes &= numbers | padded | spelledNull
	case k.only(dates):
		p.classes &= dates | spelledNull
	}
}
