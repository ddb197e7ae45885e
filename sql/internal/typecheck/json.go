package typecheck

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/base/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// jsonInZone makes a function that builds JSON write timestamps in the session's time
// zone. It replaces the arguments that contain a timestamptz.
func (c *Checker) jsonInZone(s exec.Signature, args []planner.Expr, location int32) (err error) {
	if c.timeZone == utc || !coltype.IsJSON(s.Result) || !strings.Contains(s.Name, "json") {
		return nil
	}
	for i, a := range args {
		if err == nil && containsZoned(a.Type()) {
			args[i], err = c.CallInternal("json_local_times", []planner.Expr{a, c.Zone()}, location)
		}
	}
	return err
}

func containsZoned(dt arrow.DataType) bool {
	if nested, ok := dt.(arrow.NestedType); ok {
		return slices.ContainsFunc(nested.Fields(), func(f arrow.Field) bool { return containsZoned(f.Type) })
	}
	return hasZone(dt)
}

// JSONSubscript converts a subscript of a jsonb value to a path element.
func (c *Checker) JSONSubscript(e planner.Expr) (planner.Expr, error) {
	if dt := e.Type(); !IsUntyped(e) && !sqltype.IsText(dt) && !sqltype.IsInteger(dt) {
		return nil, c.report.ErrorAt(sqlstate.DatatypeMismatch, c.report.LocationOf(e),
			"a jsonb subscript must be text or an integer, not %s", catalog.TypeName(dt))
	}
	return c.Convert(e, catalog.Text)
}
