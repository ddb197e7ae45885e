package columnar

// Child returns the builder of a list's elements (i is 0) or of a struct's field i.
func (b *Builder) Child(i int) *Builder { return b.children[i] }

// EndValue appends the list or struct whose parts were appended to the children: any
// number of elements, or one value for each field.
func (b *Builder) EndValue() {
	if b.v.Offsets != nil {
		b.v.Offsets = append(b.v.Offsets, int32(b.children[0].Len()))
	}
	b.pushValid(true)
}

// AppendRange appends rows [from, to) of v, like AppendRow.
func (b *Builder) AppendRange(v *Vector, from, to int) error {
	if from < to && b.width > 0 && !b.decimal && !v.Const && v.Valid == nil {
		b.v.Data = append(b.v.Data, v.Data[from*b.width:to*b.width]...)
		b.appendValidity(v, nil, to-from)
		return nil
	}
	for row := from; row < to; row++ {
		if err := b.AppendRow(v, row); err != nil {
			return err
		}
	}
	return nil
}

// Size returns the bytes of the values and offsets so far, children included.
func (b *Builder) Size() int {
	size := len(b.v.Data) + 4*len(b.v.Offsets)
	for _, c := range b.children {
		size += c.Size()
	}
	return size
}

// appendResized appends a short decimal of the other width. Lists and structs hold
// every decimal in 128 bits.
func (b *Builder) appendResized(v *Vector, i int) {
	words := Values[int64](v)
	if b.width == 8 {
		AppendFixed(b, words[2*i])
	} else {
		AppendFixed(b, [2]int64{words[i], words[i] >> 63})
	}
}

// Elements returns the range of Children[0] that holds the elements of a list. The
// range of a NULL is empty.
func (v *Vector) Elements(row int) (from, to int) {
	if v.IsNull(row) {
		return 0, 0
	}
	i := v.index(row)
	return int(v.Offsets[i]), int(v.Offsets[i+1])
}
