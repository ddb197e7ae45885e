package reader

import (
	"cmp"

	"skein/internal/base/jsondoc"
	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
	"skein/sql"
	"skein/sqlstate"
)

// recordParser parses the records of a JSON file. NaN and the infinities become strings.
type recordParser struct {
	rows    JSONRows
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
	p.changed = false
	if !p.lenient {
		record, err = parse(text)
	}
	if p.lenient || err != nil {
		p.quoted = textrows.QuoteNonFinite(p.quoted[:0], text)
		p.changed = len(p.quoted) > len(text)
		p.lenient = p.lenient || p.changed
		record, err = parse(p.quoted)
	}
	if err != nil {
		return record, err
	}
	kind := record.Kind()
	if isRow := kind == jsondoc.Object || p.rows == WholeValues || p.rows == ObjectsOrNulls && kind == jsondoc.Null; !isRow {
		err = sqlstate.New(sqlstate.BadCopyFormat, "the record is a JSON %s, %w", kind, errNotObject)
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

func newJSONCells(outputs []output, rows JSONRows) *jsonCells {
	j := &jsonCells{parser: recordParser{rows: rows}, places: map[string][]int{}, seen: make([]bool, len(outputs))}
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
	if j.parser.rows == WholeValues {
		return setCells(b, record, cells, j.places[valueColumn])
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
		if err := setCells(b, key.Next(), cells, places); err != nil {
			return err
		}
	}
	return nil
}

// setCells puts a value at some places of a row of NULLs.
func setCells(b *textrows.Block, value jsondoc.Value, cells []textrows.Cell, places []int) error {
	kind := textrows.Bare
	switch value.Kind() {
	case jsondoc.Null:
		return nil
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
	return nil
}

// jsonSurvey profiles the keys of JSON records.
type jsonSurvey struct {
	conventions *textcol.Conventions
	parser      recordParser
	keyProfiles
	NonFinite int64 // the first line with NaN or an infinity, or 0
	// HasObjects says that some of the WholeValues are objects.
	HasObjects bool `json:",omitempty"`
}

// keyProfiles has the profiles of keys.
type keyProfiles struct {
	Keys  []string // in the order of their first occurrence
	ByKey map[string]*textcol.Profile
}

func (k *keyProfiles) of(key []byte) *textcol.Profile {
	p := k.ByKey[string(key)]
	if p == nil {
		if k.ByKey == nil {
			k.ByKey = map[string]*textcol.Profile{}
		}
		p = new(textcol.Profile)
		k.ByKey[string(key)], k.Keys = p, append(k.Keys, string(key))
	}
	return p
}

func (*jsonSurvey) kind() string { return "json" }

func (*jsonSurvey) empty(p *pass) survey {
	return &jsonSurvey{conventions: &p.layout.Conventions, parser: recordParser{rows: p.layout.Rows}}
}

func (s *jsonSurvey) add(later survey, shift int64) error {
	o := later.(*jsonSurvey)
	s.NonFinite = cmp.Or(s.NonFinite, shifted(o.NonFinite, shift))
	s.HasObjects = s.HasObjects || o.HasObjects
	for _, key := range o.Keys {
		o.ByKey[key].ShiftLines(shift)
		s.of([]byte(key)).Merge(o.ByKey[key], "")
	}
	if len(s.Keys) > sql.MaxColumns {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the records have more than %d different keys", sql.MaxColumns)
	}
	return nil
}

func (s *jsonSurvey) run(b *textrows.Block) {
	s.keyProfiles, s.NonFinite, s.HasObjects = keyProfiles{}, 0, false
	keepRows(b, func(row textrows.Row) error {
		record, err := s.parser.parse(b.Raw(row), true)
		if err != nil {
			return err
		}
		if s.parser.rows == WholeValues {
			s.HasObjects = s.HasObjects || record.Kind() == jsondoc.Object
			s.addValue(s.of([]byte(valueColumn)), record, row.Line)
			return nil
		}
		for key := record.First(); key.Exists() && len(s.Keys) <= sql.MaxColumns; key = key.NextKey() {
			name, err := key.Text()
			if err != nil {
				return err
			}
			s.addValue(s.of(name), key.Next(), row.Line)
		}
		return nil
	})
}

// addValue profiles a value of the record that was parsed last.
func (s *jsonSurvey) addValue(profile *textcol.Profile, value jsondoc.Value, line int64) {
	if profile.AddJSON(value, line, s.conventions); !s.parser.changed {
		return
	}
	s.NonFinite = cmp.Or(s.NonFinite, line)
	if number := placeholder(value); number.Exists() {
		profile.AddJSON(number, line, s.conventions)
	}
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
