package sqldiff

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"skein/internal/testing/compare"
)

// Engine is one of the two databases.
type Engine interface {
	// Query runs a query to its end.
	Query(ctx context.Context, sql string) (compare.Rows, error)
	// Exec runs a statement without rows.
	Exec(ctx context.Context, sql string) error
}

// Preparer is an engine that can run a query as a prepared statement.
type Preparer interface {
	// QueryPrepared prepares a query with parameters, runs it once with NULLs in
	// their places and returns the rows of its second run, with the values.
	QueryPrepared(ctx context.Context, sql string, values []any) (compare.Rows, error)
}

// Verdict is the result of a comparison.
type Verdict string

// The verdicts. Refused is Skein's 0A000. Tolerated is an error of one engine that does not count as a difference. Slow
// is a timeout of either engine.
const (
	Agreed     Verdict = "agreed"
	BothFailed Verdict = "both failed"
	Refused    Verdict = "refused"
	Tolerated  Verdict = "tolerated"
	Slow       Verdict = "slow"
	Different  Verdict = "different"
)

// Outcome is a verdict with its evidence.
type Outcome struct {
	Verdict Verdict
	Code    string // Skein's SQLSTATE, if it failed
	Detail  string
	Rule    string // the planner rule that was off
	// Skein and Oracle are how long each took.
	Skein, Oracle time.Duration
	kind          string // of difference: rows, skein fails, oracle fails
}

var statePattern = regexp.MustCompile(`SQLSTATE ([0-9A-Z]{5})`)

// stateOf finds the SQLSTATE in an error's text, as clients see it.
func stateOf(err error) string {
	if m := statePattern.FindStringSubmatch(err.Error()); m != nil {
		return m[1]
	}
	return ""
}

// tolerated says why an error of only one engine is no difference, "" if it is
// one. eager queries evaluate every expression for every row.
func tolerated(err error, eager bool) string {
	text, code := err.Error(), stateOf(err)
	switch {
	case strings.Contains(text, trapText):
		return ""
	case !eager && (strings.HasPrefix(code, "22") || duckDataError(text)):
		return "which rows an expression is evaluated for is an engine's choice"
	case code == "21000", strings.Contains(text, "More than one row returned by a subquery"):
		return "a subquery of several rows may never be asked for its value"
	case strings.Contains(text, "Not implemented Error"), strings.Contains(text, "INTERNAL Error"),
		strings.Contains(text, "Invalid Error: unordered_map::at"),
		strings.Contains(text, "window functions are not allowed in window definitions"): // not even in a subquery
		return "DuckDB does not do this"
	}
	return ""
}

// duckDataError recognises DuckDB's counterparts of SQLSTATE class 22.
func duckDataError(text string) bool {
	for _, s := range []string{"Out of Range Error", "Conversion Error", "Invalid Input Error"} {
		if strings.Contains(text, s) {
			return true
		}
	}
	return false
}

// eager reports whether a query evaluates all its expressions for all rows of one table.
func (q *Query) eager() bool {
	s := q.Select
	if s == nil || s.From == nil || s.From.Table == "" || s.Where != nil || s.Having != nil || len(s.Group) > 0 ||
		s.Distinct || len(s.DistinctOn) > 0 || q.Limit >= 0 || len(q.With) > 0 {
		return false
	}
	eager := true
	q.walk(func(e *Expr) { eager = eager && !e.Lazy && !e.Whole && e.Sub == nil })
	return eager
}

// Pair is the Skein under test and its oracle.
type Pair struct {
	Skein, Oracle Engine
	// Dialect is the oracle's, which is DuckDB or another Skein.
	Dialect Dialect
	// SmallMemory tolerates that Skein runs out of memory.
	SmallMemory bool
}

// answer is what the oracle says to a query.
type answer struct {
	rows compare.Rows
	err  error
	took time.Duration
}

func (p Pair) consult(ctx context.Context, q *Query) answer {
	began := time.Now()
	rows, err := p.Oracle.Query(ctx, q.SQL(p.Dialect))
	return answer{rows, err, time.Since(began)}
}

// check runs a query on Skein, without a rule if one is named, and compares with the oracle's answer.
func (p Pair) check(ctx context.Context, q *Query, rule string, want answer) Outcome {
	began := time.Now()
	got, skeinErr := p.askWithout(ctx, q, rule)
	took := time.Since(began)
	// Neither a rule nor a threshold may decide whether a query is supported.
	if skeinErr != nil && stateOf(skeinErr) == "0A000" && rule == "" && (p.Dialect == Duck || want.err != nil) {
		return Outcome{Verdict: Refused, Code: "0A000", Detail: skeinErr.Error()}
	}
	var ordered []int
	if q.ordered() {
		for i := range q.width() {
			ordered = append(ordered, i)
		}
	}
	o := judge(got, want.rows, skeinErr, want.err, ordered, q.eager())
	o.Rule, o.Skein, o.Oracle = rule, took, want.took
	if p.SmallMemory && (o.Code == "53200" || o.Code == "53100") {
		o.Verdict = Tolerated
	}
	return o
}

// lost reports that there was no server to answer.
func (o Outcome) lost() bool {
	return o.kind == "skein fails" && strings.Contains(o.Detail, "code = Unavailable")
}

// ask runs a query on Skein.
func (p Pair) ask(ctx context.Context, q *Query) (compare.Rows, error) {
	if q.Prepared && prepares(p.Skein) {
		if text, values := q.PreparedSQL(); len(values) > 0 {
			return p.Skein.(Preparer).QueryPrepared(ctx, text, values)
		}
	}
	return p.Skein.Query(ctx, q.SQL(Skein))
}

func judge(got, want compare.Rows, skeinErr, oracleErr error, ordered []int, eager bool) Outcome {
	o := Outcome{Verdict: Agreed}
	if skeinErr != nil {
		o.Code = stateOf(skeinErr)
	}
	switch {
	case errors.Is(skeinErr, context.DeadlineExceeded), errors.Is(oracleErr, context.DeadlineExceeded),
		o.Code == "57014", // the server or gRPC may see the deadline pass first
		skeinErr != nil && strings.Contains(skeinErr.Error(), "code = DeadlineExceeded"):
		o.Verdict = Slow
	case skeinErr != nil && (o.Code == "" || strings.HasPrefix(o.Code, "XX") || strings.HasPrefix(o.Code, "57")):
		// Always a defect, whatever the oracle returns.
		o.Verdict, o.kind, o.Detail = Different, "skein fails", "Skein: "+skeinErr.Error()
	case skeinErr != nil && oracleErr != nil:
		o.Verdict = BothFailed
		o.Detail = skeinErr.Error() + " | " + oracleErr.Error()
	case skeinErr != nil || oracleErr != nil:
		o.Verdict, o.kind, o.Detail = Different, "skein fails", fmt.Sprint("Skein: ", skeinErr)
		if oracleErr != nil {
			o.kind, o.Detail = "oracle fails", fmt.Sprint("oracle: ", oracleErr)
		}
		if why := tolerated(cmp.Or(skeinErr, oracleErr), eager); why != "" {
			o.Verdict, o.kind = Tolerated, ""
			o.Detail += " (" + why + ")"
		}
	default:
		if diff := compare.Difference(got, want, ordered); diff != "" {
			o.Verdict, o.kind, o.Detail = Different, "rows", "Skein's "+diff
		}
	}
	return o
}

// same reports whether two outcomes are the same kind of failure, so that shrinking does not drift to another failure.
func (o Outcome) same(as Outcome) bool {
	if o.Verdict != Different || o.kind != as.kind || o.Code != as.Code {
		return false
	}
	mine, _, _ := strings.Cut(o.Detail, "(SQLSTATE")
	others, _, _ := strings.Cut(as.Detail, "(SQLSTATE")
	return o.kind != "skein fails" || mine == others
}

// exec runs a statement on both engines and returns both errors.
func (p Pair) exec(ctx context.Context, texts [2]string) (skein, oracle error) {
	return p.Skein.Exec(ctx, texts[Skein]), p.Oracle.Exec(ctx, texts[p.Dialect])
}

// execBoth fails when either engine does.
func (p Pair) execBoth(ctx context.Context, skein, duck string) error {
	a, b := p.exec(ctx, [2]string{skein, duck})
	if err := errors.Join(a, b); err != nil {
		return fmt.Errorf("%.200s: %w", skein, err)
	}
	return nil
}

// execSkein runs a statement on the engines that are Skein.
func (p Pair) execSkein(ctx context.Context, sql string) error {
	if p.Dialect == Skein {
		return p.execBoth(ctx, sql, "")
	}
	if err := p.Skein.Exec(ctx, sql); err != nil {
		return fmt.Errorf("%s: %w", sql, err)
	}
	return nil
}
