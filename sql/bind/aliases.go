package bind

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner"
	"skein/sql/internal/typecheck"
)

// CastIn returns the cast of e to dt in a session with the given time zone.
func CastIn(zone string, e planner.Expr, dt arrow.DataType) planner.Expr {
	return typecheck.CastIn(zone, e, dt)
}
