package pgcodec

import "io"

// take returns the next n bytes, which are valid until the next call.
func (in *copyInput) take(n int) ([]byte, error) {
	if n <= len(in.rest) {
		p := in.rest[:n]
		in.rest = in.rest[n:]
		return p, nil
	}
	for in.pending = in.pending[:0]; len(in.pending) < n; {
		err := in.fill()
		if err == io.EOF {
			return nil, badCopy("unexpected EOF in COPY data")
		}
		if err == nil {
			err = in.keep(min(n-len(in.pending), len(in.rest)))
		}
		if err != nil {
			return nil, err
		}
	}
	return in.pending, nil
}

func (r *CopyReader) readSignature() error {
	p, err := r.in.take(len(copySignature) + 8)
	switch {
	case err != nil && r.in.failure != io.EOF:
		return err
	case err != nil || string(p[:len(copySignature)]) != copySignature:
		return badCopy("COPY file signature not recognized")
	case order.Uint16(p[len(copySignature):]) != 0:
		return badCopy("unrecognized critical flags in COPY file header")
	}
	_, err = r.in.take(int(order.Uint32(p[len(copySignature)+4:]))) // the extension
	return err
}

// readTuple is readRow for the binary format.
func (r *CopyReader) readTuple() (size int, err error) {
	if r.line == 0 {
		if err := r.readSignature(); err != nil {
			return 0, err
		}
	}
	if err := r.in.fill(); err != nil { // As in PostgreSQL, the trailer may be missing.
		return 0, err
	}
	r.line++
	p, err := r.in.take(2)
	if err != nil {
		return 0, r.invalid(err, "")
	}
	switch n := int(int16(order.Uint16(p))); {
	case n == -1:
		if err = r.in.fill(); err == nil {
			err = r.invalid(badCopy("received copy data after EOF marker"), "")
		}
		return 0, err
	case n != len(r.columns):
		return 0, r.invalid(badCopy("row field count is %d, expected %d", n, len(r.columns)), "")
	}
	for i := range r.columns {
		c := &r.columns[i]
		n, err := r.readValue(c, r.in.limit-size)
		if err != nil {
			return 0, r.invalid(err, ", column "+c.Name)
		}
		size += n
	}
	return size, nil
}

// readValue reads a field of at most room bytes, and returns its size.
func (r *CopyReader) readValue(c *copyColumn, room int) (int, error) {
	p, err := r.in.take(4)
	if err != nil {
		return 0, err
	}
	n := int(int32(order.Uint32(p)))
	switch {
	case n == -1:
		c.values.AppendNull()
		return 0, nil
	case n < 0:
		return 0, badCopy("invalid field size")
	case n > room:
		return 0, r.in.tooLong()
	}
	if p, err = r.in.take(n); err != nil {
		return 0, err
	}
	return n, c.binary(c.values, c.fit(p))
}
