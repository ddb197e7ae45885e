package fileset

import (
	"strconv"
	"strings"

	"skein/internal/files/lake"
	"skein/sql/bind"
	"skein/sqlstate"
)

// snapshotOptions has the only option of each table format.
var snapshotOptions = map[string]string{"delta": "version", "iceberg": "snapshot"}

func snapshotRequest(r bind.FileRequest) (lake.Request, error) {
	out, name := lake.Request{Path: r.Paths[0]}, snapshotOptions[r.Format]
	if len(r.Paths) > 1 {
		return out, sqlstate.New(sqlstate.InvalidParameter, "%s reads one table, but has %d paths", r.Function, len(r.Paths)).
			WithHint("Combine several tables with UNION ALL.")
	}
	for _, option := range r.Options {
		if option.Name != name {
			return out, sqlstate.New(sqlstate.FeatureNotSupported, "%s has no option %q", r.Function, option.Name).WithHint("Its only option is %s.", name)
		}
		if out.At != nil {
			return out, sqlstate.New(sqlstate.SyntaxError, "option %s is given twice", name)
		}
		value := strings.Join(option.Values, ",")
		at, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			return out, sqlstate.New(sqlstate.InvalidParameter, "option %s is %q, but must be an integer", name, value)
		}
		out.At = &at
	}
	return out, nil
}
