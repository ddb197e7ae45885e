package typecheck

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/exec"
	"skein/internal/exec/jsonpath"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/syntax"
)

func buildsJSON(s exec.Signature) bool {
	return coltype.IsJSON(s.Result) && strings.Contains(s.Name, "json")
}

// jsonInZone makes a function that builds JSON write timestamps in the session's time
// zone. It replaces the arguments that contain a timestamptz.
func (c *Checker) jsonInZone(s exec.Signature, args []planner.Expr, location int32) (err error) {
	if c.timeZone == utc || !buildsJSON(s) {
		return nil
	}
	localize := "json_local_times"
	if strings.HasPrefix(s.Name, jsonfn.DuckDBPrefix) {
		localize = jsonfn.DuckDBPrefix + localize
	}
	for i, a := range args {
		if err == nil && containsZoned(a.Type()) {
			args[i], err = c.CallInternal(localize, []planner.Expr{a, c.Zone()}, location)
		}
	}
	return err
}

// jsonPathArguments checks the constant path of a function that takes a jsonpath, and replaces a
// default time zone by the session's.
func (c *Checker) jsonPathArguments(function string, args []planner.Expr) error {
	if function != "jsonpath" {
		if !strings.HasPrefix(function, "jsonb_path_") && function != "@?" && function != "@@" && function != jsonfn.QueryFunc {
			return nil
		}
		args = args[1:]
	}
	if zone, ok := args[len(args)-1].(*planner.Literal); ok && zone.Value == "" && strings.HasSuffix(function, "_tz") {
		args[len(args)-1] = c.Zone()
	}
	if path, ok := args[0].(*planner.Literal); ok && path.Value != nil {
		text := path.Value.(string)
		if strings.Contains(text, "like_regex") && strings.Contains(strings.ToLower(text), `\\b`) {
			if err := syntax.GateValueForm(c.report, c.report.LocationOf(path), `\b in like_regex`); err != nil {
				return err
			}
		}
		_, err := jsonpath.Parse(text)
		return c.report.WithLocation(err, c.report.LocationOf(path))
	}
	return nil
}

func containsZoned(dt arrow.DataType) bool {
	if nested, ok := dt.(arrow.NestedType); ok {
		return slices.ContainsFunc(nested.Fields(), func(f arrow.Field) bool { return containsZoned(f.Type) })
	}
	return HasZone(dt)
}
