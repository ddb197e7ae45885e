package csvsniff

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"skein/internal/files/textcol"
)

// maxTitleRows bounds the rows above the table.
const maxTitleRows = 60

// table describes the rows that have the most frequent number of fields.
type table struct {
	rows    []row
	width   int
	used    int // fields up to the last that has text in any row
	columns int // fields that have text in any row
}

func newTable(rows []row) *table {
	t := &table{rows: rows}
	counts := map[int]int{}
	for _, r := range rows {
		if r.isComment() && len(r.fields) == 1 {
			continue
		}
		n := len(r.fields)
		counts[n]++
		if counts[n] >= counts[t.width] { // the later rows win a tie
			t.width = n
		}
	}
	// The titles of a short table may outnumber its rows.
	last := &table{rows: rows, width: len(rows[len(rows)-1].fields)}
	if start := len(rows) - counts[last.width]; last.width > t.width && start < min(len(rows), maxTitleRows) && len(rows[start].fields) == last.width {
		if header, data := last.votes(start); header > 0 && data == 0 {
			t = last
		}
	}
	for field := range t.width {
		if slices.ContainsFunc(rows, func(r row) bool { return len(r.fields) == t.width && strings.TrimSpace(r.fields[field]) != "" }) {
			t.used, t.columns = field+1, t.columns+1
		}
	}
	return t
}

// fits reports whether a row has the table's fields. It may differ in empty ones at the end.
func (t *table) fits(r *row) bool { return len(r.fields) >= t.used && r.used <= t.width }

// sparse reports whether a row has too few values to be the header.
func (t *table) sparse(r *row) bool { return r.names()*2 <= t.columns }

// census counts the values of a field after row i, by family.
func (t *table) census(i, field int) (counts [textcol.Boolean + 1]int, values int) {
	for _, family := range t.below(i, field) {
		counts[family]++
		values++
	}
	return counts, values
}

// family returns that of most values of a field after row i, or Missing if there is none.
func (t *table) family(i, field int) textcol.Family {
	counts, values := t.census(i, field)
	return textcol.Family(max(0, slices.IndexFunc(counts[:], func(n int) bool { return n*2 > values })))
}

// locate finds the first row of the table and decides whether it is the header.
func (r *reading) locate(s *sniffer) {
	t := newTable(r.rows)
	r.table = t
	leading := r.rows[:min(len(r.rows), maxTitleRows)]
	if s.Skip != nil || s.Header != nil {
		leading = leading[:1]
	}
	r.start = slices.IndexFunc(leading, func(row row) bool {
		return (row.filled > 1 || t.width <= 1 || len(leading) == 1) && !slices.ContainsFunc(row.fields, func(name string) bool {
			return strings.TrimSpace(name) != "" && !s.isColumn(name)
		})
	})
	r.named = r.start >= 0
	if r.start != 0 {
		// Names further down count only if the rows above them are not data.
		start, sure := t.findStart(len(leading))
		if r.named && start < r.start && t.fits(&r.rows[start]) && !t.sparse(&r.rows[start]) {
			_, data := t.votes(start)
			r.named = data == 0 && r.rows[r.start].filled > r.rows[start].filled || r.rows[r.start].afterBlank
		}
		if !r.named {
			r.start, r.unclearStart = start, !sure
		}
	}
	first := &r.rows[r.start]
	r.width = len(first.fields)
	if t.fits(first) && t.width > 0 {
		r.width = t.width
	}
	switch {
	case s.Header != nil && !*s.Header:
		r.verdict = isData
	case s.Header != nil || r.named || countFunc(first.fields, s.isColumn)*2 > first.filled:
		r.verdict = isHeader
	default:
		r.verdict = t.judge(r.start)
		if r.verdict != isHeader && first.hasFamilies(s.Declared) {
			r.verdict = isData
		}
	}
	r.header = r.verdict != isData
	if !r.header {
		r.named, r.width = false, len(first.fields)
	} else {
		r.rowNames = t.lacksFirstName(r.start) && (s.Index != nil || t.showsRowNames(r.start, r.dialect.Delimiter))
		if r.rowNames {
			r.width = t.width
		}
	}
}

func countFunc(names []string, match func(string) bool) (n int) {
	for _, name := range names {
		if match(name) {
			n++
		}
	}
	return n
}

// findStart returns the table's first row among the leading rows. sure is false if a row above it may be data.
func (t *table) findStart(leading int) (start int, sure bool) {
	start, proven := -1, false
	for i := range leading {
		r := &t.rows[i]
		if !t.fits(r) || t.sparse(r) {
			continue
		}
		header, data := t.votes(i)
		evident := header > 0 && data == 0
		if !evident && i > 0 && start < 0 {
			evident = t.judge(i) == likelyHeader && (data > 0 || t.naming(i)*2 > r.filled)
		}
		if start < 0 || evident && t.improves(r, &t.rows[start]) {
			start, proven = i, evident
		}
		if header == 0 && (data > 0 || r.names() >= t.columns) { // data, or no types to tell by
			break
		}
	}
	if start <= 0 {
		return 0, true
	}
	first := &t.rows[start]
	header, data := t.votes(start)
	headless, plain := t.judge(start) == isData, proven && (header > 1 || t.naming(start) > 0)
	apart, sure := false, true // apart: a row without values separates the row from the table
	for i := start - 1; i >= 0; i-- {
		r := &t.rows[i]
		apart = apart || t.rows[i+1].afterBlank
		label := strings.TrimSpace(r.fields[0])
		misfits, _ := t.votes(i)
		likeRow := !proven && len(r.fields) == t.width && misfits == 0
		switch {
		case likeRow && headless && !t.rows[i+1].afterEmptyLine: // a row that is mostly NULL
			return 0, true
		case r.isComment():
		case proven && (apart || r.filled == 1 || t.sparse(r) || strings.HasSuffix(label, ":")):
		case plain && (!t.fits(r) && !t.fits(&t.rows[0]) || r.isProse() && !first.isProse()):
		// Without the evidence of types, only what is plainly a title may be skipped.
		case apart && (r.filled == 1 || data == 0 && (t.sparse(r) || !t.fits(r))):
		case r.used == 1 && t.columns > 2 && strings.Contains(label, " "):
			sure = sure && !(likeRow && t.naming(start) == 0)
		default:
			return 0, true
		}
	}
	return start, sure
}

// improves reports whether a later row is a better header than an earlier one, which may
// hold group names or details of the export.
func (t *table) improves(later, earlier *row) bool {
	return later.names() > earlier.names() ||
		later.names() == earlier.names() && (later.afterBlank || strings.HasPrefix(earlier.fields[0], "# ") || earlier.isProse() && !later.isProse())
}

// lacksFirstName reports whether all rows after row i have one more field than row i, and differ in their first field.
// R writes row names that way.
func (t *table) lacksFirstName(i int) bool {
	if len(t.rows[i].fields) != t.width-1 || t.used != t.width && !t.rows[i].quoted[0] {
		return false
	}
	seen := map[string]bool{}
	for _, r := range t.rows[i+1:] {
		if len(r.fields) != t.width || seen[r.fields[0]] {
			return false
		}
		seen[r.fields[0]] = true
	}
	return len(seen) > 0 && (t.used == t.width || !slices.ContainsFunc(t.rows[i+1:], func(r row) bool { return r.fields[t.width-1] == "" }))
}

// showsRowNames reports whether the field without a name is evidently the first. The rows
// might also have a delimiter in an unquoted value, or an unnamed last field.
func (t *table) showsRowNames(i int, delimiter string) bool {
	r, rows := &t.rows[i], t.rows[i+1:]
	numbered := t.countsFrom(i, 1)
	if !slices.Contains(r.quoted, false) && !slices.ContainsFunc(rows, func(o row) bool { return !o.quoted[0] }) {
		// R quotes row names, and no other numbers.
		typed := slices.ContainsFunc(rows, func(o row) bool { return slices.Contains(o.quoted, false) })
		return numbered && (typed || !namesKey.MatchString(r.fields[0])) || typed && len(r.fields) > 1
	}
	if delimiter != "\t" || len(r.fields) == 1 || namesKey.MatchString(r.fields[0]) {
		return false
	}
	labelled := t.family(i, 0) == textcol.Text && !IsCommonName(r.fields[0])
	for field := 1; field < t.width; field++ {
		labelled = labelled && t.family(i, field) == textcol.Number
	}
	return numbered || labelled
}

// namesKey matches the names of columns that number the rows.
var namesKey = regexp.MustCompile(`(?i)(id|^no\.?|^nr\.?|^n|^#|key|index|number|rank|row)$`)

// countsFrom reports whether the first fields after row i are n, n+1 and so on.
func (t *table) countsFrom(i, n int) bool {
	return t.allBelow(i, 0, func(v string) bool { n++; return v == strconv.Itoa(n-1) })
}
