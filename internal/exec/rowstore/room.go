package rowstore

import "skein/internal/exec/mem"

// MakeRoom allocates room for n more rows like the stored ones, except in nested columns. The store
// must not be empty. It keeps its rows if that fails.
func (s *Store) MakeRoom(n int) (err error) {
	for _, c := range s.Cols {
		switch {
		case c.width > 0:
			c.fixed, err = mem.Grow(c.acct, c.fixed, n*c.width)
		case c.dict != nil:
			c.dict.codes, err = mem.Grow(c.acct, c.dict.codes, n)
		case c.inlines:
			c.short, err = mem.Grow(c.acct, c.short, n)
		case c.isText():
			c.ends, err = mem.Grow(c.acct, c.ends, n)
			if err == nil {
				c.data, err = mem.Grow(c.acct, c.data, int(float64(len(c.data))/float64(c.n)*float64(n)))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
