package encoding

// AppendIntegers appends the cascade of at least one value, for integers that belong to no column.
func AppendIntegers(dst []byte, values []int64) []byte {
	r := blockReaders.Get().(*blockReader) // only for its memory
	defer blockReaders.Put(r)
	return r.appendCascade(dst, values, 0)
}

// DecodeIntegers sets out to the values from a position on, of the n that AppendIntegers wrote.
func DecodeIntegers(out []int64, src []byte, n, from int) error {
	r := blockReaders.Get().(*blockReader)
	r.src = src
	r.cascade(out, n, from, 0)
	return r.close()
}
