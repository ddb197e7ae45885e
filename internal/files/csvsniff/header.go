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
		if counts[n]++; counts[n] >= counts[t.width] { // the later rows win a tie
			t.width = n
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

var address = regexp.MustCompile(`^\s*([^\s@]+@[^\s@]+\.\w+|https?://\S+)\s*$`)

var placeholder = regexp.MustCompile(`^\s*(-+|\?+|\.+)\s*$`)

// votes compares row i with the rows below it. A field votes for a header if it is unlike
// a typed column, and for data if it is like one.
func (t *table) votes(i int) (header, data int) {
	r, below := &t.rows[i], t.rows[i+1:]
	for field, own := range r.families {
		var counts [textcol.Boolean + 1]int
		values := 0
		for _, o := range below {
			if len(o.fields) == t.width && field < t.width && o.families[field] != textcol.Missing {
				counts[o.families[field]]++
				values++
			}
		}
		typed := textcol.Family(slices.IndexFunc(counts[:], func(n int) bool { return n*2 > values }))
		switch {
		case own == textcol.Missing:
		case address.MatchString(r.fields[field]), placeholder.MatchString(r.fields[field]), own != textcol.Text && (values == 0 || typed == own):
			data++
		case typed > textcol.Text && typed <= textcol.Boolean:
			header++
		case own == textcol.Text && counts[textcol.Number]+counts[textcol.Datetime] > 0 && counts[textcol.Text]*2 == values:
			header++
		}
	}
	return header, data
}

var year = regexp.MustCompile(`^\s*(19|20)\d\d\s*$`)

// namesYears reports whether the only typed fields of row i are years that head columns of
// other numbers.
func (t *table) namesYears(i int) bool {
	if i+1 == len(t.rows) {
		return false
	}
	r, next := &t.rows[i], &t.rows[i+1]
	years := 0
	for field, family := range r.families {
		if family == textcol.Missing || family == textcol.Text {
			continue
		}
		if !year.MatchString(r.fields[field]) || field < len(next.fields) && year.MatchString(next.fields[field]) {
			return false
		}
		years++
	}
	return years > 1 || years == 1 && r.families[0] != textcol.Number
}

// numbersColumns reports whether the only typed fields of a row are ascending integers after
// the first field, as in id,1,2,3.
func (r *row) numbersColumns() bool {
	last := -1
	for field, text := range r.fields {
		if r.families[field] == textcol.Missing || r.families[field] == textcol.Text && !address.MatchString(text) {
			continue
		}
		n, err := strconv.Atoi(strings.TrimSpace(text))
		if err != nil || field == 0 || n <= last {
			return false
		}
		last = n
	}
	return true
}

// locate finds the first row of the table and decides whether it is the header.
func (r *reading) locate(s *sniffer) {
	t := newTable(r.rows)
	leading := r.rows[:min(len(r.rows), maxTitleRows)]
	if s.Skip != nil || s.Header != nil {
		leading = leading[:1]
	}
	r.start = slices.IndexFunc(leading, func(row row) bool {
		return (row.filled > 1 || t.width == 1 || len(leading) == 1) && !slices.ContainsFunc(row.fields, func(name string) bool {
			return strings.TrimSpace(name) != "" && !s.isColumn(name)
		})
	})
	if r.named = r.start >= 0; r.start != 0 {
		// Names further down count only if the rows above them are no data.
		start := t.findStart(len(leading))
		if r.named && start < r.start && t.fits(&r.rows[start]) && !t.sparse(&r.rows[start]) {
			_, data := t.votes(start)
			r.named = data == 0 && r.rows[r.start].filled > r.rows[start].filled || r.rows[r.start].afterBlank
		}
		if !r.named {
			r.start = start
		}
	}
	first := &r.rows[r.start]
	if r.width = len(first.fields); t.fits(first) && t.width > 0 {
		r.width = t.width
	}
	header, data := t.votes(r.start)
	r.header = r.named || data == 0 || header > 0 && first.numbersColumns() || t.namesYears(r.start) || countFunc(first.fields, s.isColumn)*2 > first.filled
	r.doubtful = header == 0 || data > 0
	set(&r.header, s.Header)
	if !r.header {
		r.named, r.width = false, len(first.fields)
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

// findStart returns the first row of the table among the leading ones.
func (t *table) findStart(leading int) int {
	start, proven := -1, false
	for i := range leading {
		r := &t.rows[i]
		if !t.fits(r) || t.sparse(r) {
			continue
		}
		header, data := t.votes(i)
		isHeader := header > 0 && data == 0
		if start < 0 || isHeader && t.improves(r, &t.rows[start]) {
			start, proven = i, isHeader
		}
		if header == 0 && (data > 0 || r.names() >= t.columns) { // data, or no types to tell by
			break
		}
	}
	if start <= 0 {
		return 0
	}
	_, data := t.votes(start)
	apart := false // an empty line separates the row from the table
	for i := start - 1; i >= 0; i-- {
		r := &t.rows[i]
		apart = apart || t.rows[i+1].afterBlank
		label := strings.TrimSpace(r.fields[0])
		switch {
		case r.isComment():
		case proven && (apart || r.filled == 1 || t.sparse(r) || strings.HasSuffix(label, ":")):
		// Without the evidence of types, only what is plainly a title may be skipped.
		case apart && (r.filled == 1 || data == 0 && t.sparse(r)):
		case r.used == 1 && t.columns > 2 && strings.Contains(label, " "):
		default:
			return 0
		}
	}
	return start
}

// improves reports whether a later row is a better header than an earlier one, which may
// hold group names or details of the export.
func (t *table) improves(later, earlier *row) bool {
	return later.names() > earlier.names() ||
		later.names() == earlier.names() && (later.afterBlank || strings.HasPrefix(earlier.fields[0], "# "))
}
