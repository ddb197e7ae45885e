package parquetread

import (
	"skein/columnar"
	"skein/sqlstate"
)

// The checks of package columnar name a row of their vector. Here that is a dictionary's entry or a position among a page's
// values, and would lead the user to the wrong row of the file. These errors name only the value.

func checkTexts(v *columnar.Vector) error {
	if bad := firstRefused(v, columnar.CheckUTF8); bad != nil {
		return sqlstate.New(sqlstate.InvalidByteSequence, "a value is not valid UTF-8, or has a NUL character: %.40q", bad.BytesAt(0))
	}
	return nil
}

func checkTimes(v *columnar.Vector) error {
	if bad := firstRefused(v, columnar.CheckTime); bad != nil {
		return sqlstate.New(sqlstate.DatetimeOverflow, "a value of %d us is not a valid time of day", columnar.Values[int64](bad)[0])
	}
	return nil
}

// firstRefused returns the first value of a flat vector that fails a check, or nil.
func firstRefused(v *columnar.Vector, check func(*columnar.Vector) error) *columnar.Vector {
	if check(v) == nil {
		return nil
	}
	for v.Len > 1 {
		half := v.Slice(0, v.Len/2)
		if check(half) == nil {
			half = v.Slice(v.Len/2, v.Len)
		}
		v = half
	}
	return v
}
