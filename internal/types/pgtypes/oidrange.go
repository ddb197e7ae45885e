package pgtypes

import (
	"math"

	"skein/sqlstate"
)

// OIDCount is the number of values of the type oid. PostgreSQL adds it to a negative INTEGER to get an oid.
const OIDCount = 1 << 32

// IsOID reports whether a number is a value of the type oid.
func IsOID(n int64) bool { return 0 <= n && n <= math.MaxUint32 }

// OIDOutOfRange returns the error for a number that a column of type oid cannot hold.
func OIDOutOfRange(n int64, column string) *sqlstate.Error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "value %d is out of range for column %q of type oid", n, column).
		WithHint("An oid is between 0 and 4294967295. Use bigint for other numbers.")
}
