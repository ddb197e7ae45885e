package encoding

import (
	"skein/columnar"
	"skein/internal/types/coltype"
)

// Pack returns computed values as a Column that is as small and as fast as that of a stored chunk. It may keep v, but
// not its codes.
func Pack(v *columnar.Vector) (*Column, error) {
	e := Encoder{Format: Unblocked}
	switch {
	case v.Const:
		return Decoded(v), nil
	case !isText(v.Type) || coltype.IsNumeric(v.Type):
		chunk, _, err := e.Encode(nil, v)
		if err != nil {
			return nil, err
		}
		return Load(v.Type, v.Len, chunk)
	case v.Dict == nil:
		if v = e.dictionary.build(v); v.Dict == nil {
			return Decoded(Trimmed(v)), nil
		}
		v.Dict.Valid = nil // The entry of NULL rows may also be that of empty strings.
	}
	c := &Column{vector: &columnar.Vector{Type: v.Type, Len: v.Len, Valid: v.Valid, Dict: v.Dict}, width: 4}
	_, err := c.viewFrames(cloneBytes(AppendPacked(nil, v.Codes[:v.Len])))
	return c, err
}

// Trimmed returns v without much spare capacity, which the cache would not count.
func Trimmed(v *columnar.Vector) *columnar.Vector {
	if cap(v.Data) > len(v.Data)+len(v.Data)/4 {
		v = new(*v)
		v.Data = cloneBytes(v.Data)
	}
	return v
}
