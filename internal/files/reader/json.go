package reader

import (
	"cmp"
	"context"
	"errors"

	"skein/internal/base/jsondoc"
	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
	"skein/sql"
	"skein/sqlstate"
)

// recordParser parses the records of a JSON file. NaN and the infinities become strings.
type recordParser struct {
	parser  jsondoc.Parser
	quoted  []byte
	lenient bool // an earlier record had such a number
	changed bool // the last record has one
}

// parse parses one record. Only with deep can nested values be walked.
func (p *recordParser) parse(text []byte, deep bool) (record jsondoc.Value, err error) {
	parse := p.parser.ParseTop
	if deep {
		parse = p.parser.Parse
	}
	if p.changed = false; !p.lenient {
		record, err = parse(text)
	}
	if p.lenient || err != nil {
		p.quoted = textrows.QuoteNonFinite(p.quoted[:0], text)
		p.changed = len(p.quoted) > len(text)
		p.lenient = p.lenient || p.changed
		record, err = parse(p.quoted)
	}
	if err == nil && record.Kind() != jsondoc.Object {
		err = sqlstate.New(sqlstate.BadCopyFormat, "the record is a JSON %s, not an object", record.Kind())
	}
	return record, err
}

// keepRows keeps the rows of a block that read accepts, and moves the others to Bad.
func keepRows(b *textrows.Block, read func(textrows.Row) error) {
	good := b.Rows[:0]
	for _, row := range b.Rows {
		if err := read(row); err != nil {
			b.Bad = append(b.Bad, textrows.BadRow{Row: row, Err: withState(err, sqlstate.BadCopyFormat)})
		} else {
			good = append(good, row)
		}
	}
	b.Rows = good
}

// jsonCells gives the records of a block one cell for each output.
type jsonCells struct {
	parser recordParser
	places map[string][]int // of a key among the outputs
	nulls  []textrows.Cell  // a row without values
	seen   []bool
}

func newJSONCells(outputs []output) *jsonCells {
	j := &jsonCells{places: map[string][]int{}, seen: make([]bool, len(outputs))}
	for i, out := range outputs {
		if out.constant == nil {
			j.places[out.from.Key] = append(j.places[out.from.Key], i)
		}
		j.nulls = append(j.nulls, textrows.NewCell(textrows.Null, 0, 0))
	}
	return j
}

func (j *jsonCells) fill(b *textrows.Block) {
	keepRows(b, func(row textrows.Row) error {
		first := len(b.Cells)
		b.Cells = append(b.Cells, j.nulls...)
		err := j.record(b, b.Raw(row), b.Cells[first:])
		if err != nil {
			b.Cells = b.Cells[:first]
		}
		return err
	})
}

func (j *jsonCells) record(b *textrows.Block, text []byte, cells []textrows.Cell) error {
	record, err := j.parser.parse(text, false)
	if err != nil {
		return err
	}
	clear(j.seen)
	for key := record.First(); key.Exists(); key = key.NextKey() {
		name, err := key.Text()
		if err != nil {
			return err
		}
		places := j.places[string(name)]
		if places == nil {
			continue
		}
		if j.seen[places[0]] {
			return sqlstate.New(sqlstate.BadCopyFormat, "the record has the key %q twice", name)
		}
		j.seen[places[0]] = true
		value, kind := key.Next(), textrows.Bare
		switch value.Kind() {
		case jsondoc.Null:
			continue
		case jsondoc.String:
			kind = textrows.Quoted
		case jsondoc.Array, jsondoc.Object:
			kind = textrows.Document
		}
		content, err := value.Text()
		if err != nil {
			return err
		}
		start := len(b.Data)
		b.Data = append(b.Data, content...)
		for _, place := range places {
			cells[place] = textrows.NewCell(kind, start, len(b.Data))
		}
	}
	return nil
}

// jsonSurvey profiles the keys of one block.
type jsonSurvey struct {
	conventions *textcol.Conventions
	parser      recordParser
	keys        keyProfiles
	nonFinite   int64 // the first line with NaN or an infinity, or 0
}

// keyProfiles has the profiles of keys, in the order of their first occurrence.
type keyProfiles struct {
	columns []*fileColumn
	byKey   map[string]*fileColumn
}

func (k *keyProfiles) of(key []byte) *textcol.Profile {
	c := k.byKey[string(key)]
	if c == nil {
		if k.byKey == nil {
			k.byKey = map[string]*fileColumn{}
		}
		c = &fileColumn{name: string(key), profile: new(textcol.Profile)}
		c.from = Source{Field: len(k.columns), Key: c.name}
		k.byKey[c.name], k.columns = c, append(k.columns, c)
	}
	return c.profile
}

func (s *jsonSurvey) run(b *textrows.Block) {
	s.keys, s.nonFinite = keyProfiles{}, 0
	keepRows(b, func(row textrows.Row) error {
		record, err := s.parser.parse(b.Raw(row), true)
		if err != nil {
			return err
		}
		for key := record.First(); key.Exists() && len(s.keys.columns) <= sql.MaxColumns; key = key.NextKey() {
			name, err := key.Text()
			if err != nil {
				return err
			}
			profile := s.keys.of(name)
			if profile.AddJSON(key.Next(), row.Line, s.conventions); s.parser.changed {
				s.nonFinite = cmp.Or(s.nonFinite, row.Line)
				if number := placeholder(key.Next()); number.Exists() {
					profile.AddJSON(number, row.Line, s.conventions)
				}
			}
		}
		return nil
	})
}

// The values that stand in for NaN, and for a list with NaN.
var (
	fraction, _  = new(jsondoc.Parser).Parse([]byte("0.5"))
	fractions, _ = new(jsondoc.Parser).Parse([]byte("[0.5]"))
)

// placeholder returns a number to profile in place of a quoted NaN or infinity, which would otherwise make its column
// text. For other values it returns the zero Value.
func placeholder(v jsondoc.Value) (none jsondoc.Value) {
	nonFinite := func(v jsondoc.Value) bool {
		raw := string(v.Raw())
		return raw == `"NaN"` || raw == `"Infinity"` || raw == `"-Infinity"`
	}
	if v.Kind() == jsondoc.String && nonFinite(v) {
		return fraction
	}
	if v.Kind() == jsondoc.Array {
		for e := v.First(); e.Exists(); e = e.Next() {
			if nonFinite(e) {
				return fractions
			}
		}
	}
	return none
}

// inspectJSON reads a whole file, because any record may have a new key.
func (in *inspection) inspectJSON(ctx context.Context, info *fileInfo) error {
	l := info.layout
	l.Conventions.JSON = true
	head, _, err := readSample(ctx, info.file, l, 0)
	if err != nil {
		return err
	}
	l.Form = textrows.DetectJSONForm(head)
	var keys keyProfiles
	var nonFinite int64
	newSurvey := func() (*jsonSurvey, error) { return &jsonSurvey{conventions: &l.Conventions}, nil }
	err = survey(ctx, in, info, newSurvey, func(s *jsonSurvey, _ *textrows.Block) error {
		nonFinite = cmp.Or(nonFinite, s.nonFinite)
		for _, c := range s.keys.columns {
			keys.of([]byte(c.name)).Merge(c.profile, "")
		}
		if len(keys.columns) > sql.MaxColumns {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "the records have more than %d different keys", sql.MaxColumns)
		}
		return nil
	})
	if bad, ok := errors.AsType[*RowError](err); ok && l.Form == textrows.Lines && bad.Err.Hint == "" {
		bad.Err = bad.Err.WithHint("Each line must be one JSON object.")
	}
	if nonFinite > 0 {
		info.notice("line %d has NaN or Infinity, which JSON lacks; it is read as that number, or as that word in text and in JSON", nonFinite)
	}
	if info.columns = keys.columns; in.Columns != nil {
		info.columns = keys.selected(in.Columns)
	}
	return err
}
