package bind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
)

// withFileTimes calls bind with a new binder, whose session has times. DuckDB's dialect reads the times of day in a text file
// as TIME, whereas release 0.5 read them as text. If a statement needs that text, it is bound again with the text, and gets a notice.
func (b *binder) withFileTimes(times *querybind.FileTimes, params []arrow.DataType, bind func(*binder) (*Bound, error)) (*Bound, error) {
	stmt, session, tables := b.Statement(), b.Session, b.Env.Catalog
	var uses timeUses
	uses.watch(b)
	bound, err := bind(b)
	if !times.Found || err == nil && !uses.needSpelling(bound.Statement) {
		return bound, err
	}
	second := newBinder(b.Ctx, stmt, querybind.WithInference(session, querybind.FileInference{}), tables, params)
	uses.watch(second)
	asText, secondErr := bind(second)
	if secondErr != nil {
		return bound, err
	}
	querybind.Notice(second.Resolver, "the times of day in the file stay text, because the statement uses them as text; "+
		"cast them to TIME where it compares or sorts them")
	return asText, nil
}

// timeUses records what the expressions of a statement do with times.
type timeUses struct {
	printed bool // a time becomes text
	parsed  bool // some text is parsed by a format
}

// needSpelling reports whether it matters to a statement that a TIME prints 9:30 as 09:30:00.
func (u *timeUses) needSpelling(s Statement) bool {
	switch s.(type) {
	case *Insert, *Update, *Merge, *ModifyingWith:
		return u.printed
	}
	return u.printed && u.parsed
}

// watch notes the expressions that a binder makes after its first file.
func (u *timeUses) watch(b *binder) {
	b.Inspect = func(e planner.Expr, _ int32) {
		if b.Files.Scans > 0 {
			u.note(e)
		}
	}
}

func (u *timeUses) note(e planner.Expr) {
	switch e := e.(type) {
	case *planner.Cast:
		u.printed = u.printed || sqltype.IsText(e.DataType) && isTime(e.Arg)
	case *planner.Call:
		switch e.Func {
		case "strptime", "try_strptime", "to_timestamp":
			u.parsed = true
		}
		u.printed = u.printed || sqltype.IsText(e.DataType) && slices.ContainsFunc(e.Args, isTime)
	}
}

// isTime reports whether an expression is a time, or a cast of one.
func isTime(e planner.Expr) bool {
	if cast, ok := e.(*planner.Cast); ok && isTime(cast.Arg) {
		return true
	}
	dt := e.Type()
	return dt != nil && dt.ID() == arrow.TIME64
}
