package programs

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// outcome is what a client sees of a statement.
type outcome struct {
	Code, Message string   // of an error
	Tag           string   // the command and its number of rows
	Columns       []string // the name and the type of each
	Rows          [][]string
}

// cellText quotes a value where it could be misread in a line of corrected.txt.
func cellText(text string, valid bool) string {
	switch {
	case !valid:
		return "NULL"
	case text == "", text == "NULL", text != strings.TrimSpace(text), strings.ContainsAny(text, ";|"), !strconv.CanBackquote(text):
		return strconv.Quote(text)
	}
	return text
}

// describe prints some columns of a result, or all if columns is nil.
func (o outcome) describe(columns []int) string {
	if o.Code != "" {
		return "error " + o.Code
	}
	if len(o.Columns) == 0 {
		return o.Tag
	}
	var parts []string
	for i, column := range o.Columns {
		if columns != nil && !slices.Contains(columns, i) {
			continue
		}
		var values []string
		for _, row := range o.Rows {
			values = append(values, row[i])
		}
		parts = append(parts, abbreviate(fmt.Sprintf("%s [%s]", column, strings.Join(values, "; "))))
	}
	return strings.Join(parts, " | ")
}

// abbreviate replaces the end of a long text with a digest, so that different texts stay different.
func abbreviate(text string) string {
	const longest = 300
	if len(text) <= longest {
		return text
	}
	return fmt.Sprintf("%.*s... %.4x", longest, text, sha256.Sum256([]byte(text)))
}

// mustStillFail reports whether programs rely on the error: that of a constraint, a policy or a missing privilege.
func (o outcome) mustStillFail() bool {
	return strings.HasPrefix(o.Code, "23") || o.Code == "42501" || o.Code == "44000"
}

// differs compares today's outcome with two runs of the release. Values that vary between those runs, such as times, do not count.
// columns is nil if the outcomes differ in more than some columns.
func differs(released, again, now outcome) (columns []int, _ bool) {
	if released.Code != "" {
		return nil, released.mustStillFail() && now.Code != released.Code
	}
	if len(now.Columns) == 0 || len(now.Columns) != len(released.Columns) {
		return nil, now.describe(nil) != released.describe(nil)
	}
	for i := range now.Columns {
		want := released.describe([]int{i})
		isStable := again.describe([]int{i}) == want
		if now.Columns[i] != released.Columns[i] || isStable && now.describe([]int{i}) != want {
			columns = append(columns, i)
		}
	}
	return columns, columns != nil
}

func TestWhatCountsAsABreak(t *testing.T) {
	value := func(column, text string) outcome { return outcome{Columns: []string{column}, Rows: [][]string{{text}}} }
	one, long := value("n int4", "1"), strings.Repeat("x", 1000)
	for name, c := range map[string]struct {
		released, again, now outcome
		want                 bool
	}{
		"equal":             {one, one, one, false},
		"text":              {one, one, value("n int4", "1.0"), true},
		"end of long text":  {value("t text", long), value("t text", long), value("t text", long+"y"), true},
		"varying value":     {one, value("n int4", "2"), value("n int4", "3"), false},
		"type":              {one, value("n int4", "2"), value("n int8", "1"), true},
		"count":             {outcome{Tag: "UPDATE 1"}, outcome{Tag: "UPDATE 1"}, outcome{Tag: "UPDATE 0"}, true},
		"new error":         {one, one, outcome{Code: "0A000"}, true},
		"new feature":       {outcome{Code: "0A000"}, outcome{Code: "0A000"}, one, false},
		"missed constraint": {outcome{Code: "23505"}, outcome{Code: "23505"}, one, true},
	} {
		if _, got := differs(c.released, c.again, c.now); got != c.want {
			t.Errorf("%s: a break is reported: %v, want %v", name, got, c.want)
		}
	}
}
