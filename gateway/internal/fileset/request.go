package fileset

import (
	"slices"
	"strconv"
	"strings"

	"skein/internal/files/lake"
	"skein/sql/bind"
	"skein/sqlstate"
)

// snapshotOptions has the options of each table format. The binder turns snapshot_from_timestamp into a time.
var snapshotOptions = map[string]string{"delta": "version", "iceberg": "snapshot, tag, branch, snapshot_from_id, snapshot_from_timestamp"}

func snapshotRequest(r bind.FileRequest) (lake.Request, error) {
	out, known := lake.Request{Path: r.Paths[0], Time: r.AsOf}, snapshotOptions[r.Format]
	if len(r.Paths) > 1 {
		return out, sqlstate.New(sqlstate.InvalidParameter, "%s reads one table, but has %d paths", r.Function, len(r.Paths)).
			WithHint("Combine several tables with UNION ALL.")
	}
	for i, option := range r.Options {
		name, value := option.Name, strings.Join(option.Values, ",")
		switch at, err := strconv.ParseInt(value, 10, 64); {
		case !slices.Contains(strings.Split(known, ", "), name):
			return out, sqlstate.New(sqlstate.FeatureNotSupported, "%s has no option %q", r.Function, name).
				WithHint("It has: %s. AS OF SYSTEM TIME may follow the call.", known)
		case i > 0 || !r.AsOf.IsZero():
			return out, sqlstate.New(sqlstate.SyntaxError, "the snapshot of %s is given twice", r.Function).WithHint("Give one option or a time.")
		case value == "":
			return out, sqlstate.New(sqlstate.InvalidParameter, "option %s is empty", name)
		case name == "tag" || name == "branch":
			out.Ref, out.RefType = value, name
		case err == nil:
			out.At = &at
		case name == "snapshot":
			out.Ref = value
		default:
			return out, sqlstate.New(sqlstate.InvalidParameter, "option %s is %q, but must be an integer", name, value)
		}
	}
	return out, nil
}
