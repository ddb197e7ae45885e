package records

import (
	"skein/cmd/skein/internal/records/connect"
	"skein/internal/base/jsondoc"
	"skein/sql"
	"skein/sqlstate"
)

// unknownFields holds back the fields without columns until their block is converted, so that a bad record adds no column.
type unknownFields struct {
	survey            *survey
	width, maxColumns int // of the table; see Options

	text    []byte
	fields  []heldField
	records []heldRecord
	current heldRecord
	parser  jsondoc.Parser
}

// heldField has the bounds of a name, and of the value after it, in the text.
type heldField struct {
	name, value, end int
	typ              *connect.Type
}

type heldRecord struct {
	index     int32
	from, to  int  // in the fields
	unmatched bool // no field has a column yet
}

func newUnknownFields(width, maxColumns int) *unknownFields {
	return &unknownFields{survey: newSurvey(), width: width, maxColumns: maxColumns}
}

// add adds a field of the current record.
func (u *unknownFields) add(name []byte, value document) {
	if u.maxColumns == 0 && value.isNull() && !value.typ.HasDefault() { // Nothing is lost.
		return
	}
	if !isColumnName(name) || len(u.fields)-u.current.from >= sql.MaxColumns {
		u.survey.leftOut = true
		return
	}
	start := len(u.text)
	u.text = append(append(u.text, name...), value.Raw()...)
	u.fields = append(u.fields, heldField{start, start + len(name), len(u.text), value.typ})
}

// noneMatched rejects the current record. If new columns may mend it, that waits until its fields are surveyed.
func (u *unknownFields) noneMatched() error {
	if u.maxColumns == 0 || len(u.fields) == u.current.from {
		return errNoFields
	}
	u.current.unmatched = true
	return nil
}

func (u *unknownFields) endRecord(index int32, good bool) {
	switch r := u.current; {
	case r.from == len(u.fields):
	case good:
		r.index, r.to = index, len(u.fields)
		u.records = append(u.records, r)
	default:
		u.text, u.fields = u.text[:u.fields[r.from].name], u.fields[:r.from]
	}
	u.current = heldRecord{from: len(u.fields)}
}

// endBlock surveys the records that have not failed, and adds its own failures.
func (u *unknownFields) endBlock(failures map[int32]error) {
	for _, r := range u.records {
		if failures[r.index] != nil {
			continue
		}
		u.survey.record = int(r.index)
		if err := u.accept(u.fields[r.from:r.to]); err != nil {
			failures[r.index] = err
		} else if r.unmatched {
			failures[r.index] = errNoFields
		}
	}
	u.text, u.fields, u.records, u.current = u.text[:0], u.fields[:0], u.records[:0], heldRecord{}
}

func (u *unknownFields) accept(fields []heldField) error {
	if u.maxColumns > 0 && u.widthWith(fields) > u.maxColumns {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the record's new fields would give the table more than the %d columns that --add-columns allows", u.maxColumns).
			WithHint("Drop columns that are not needed, or store whole values with --value-column.")
	}
	for _, f := range fields {
		value, err := u.parser.ParseTop(u.text[f.value:f.end])
		if err != nil {
			return err
		}
		u.survey.add(u.text[f.name:f.value], document{value, f.typ})
	}
	return nil
}

// widthWith counts the table's columns once the surveyed fields and some more have theirs.
func (u *unknownFields) widthWith(fields []heldField) int {
	width := u.width + len(u.survey.fields)
	for _, f := range fields {
		if u.survey.byName[string(u.text[f.name:f.value])] == nil {
			width++
		}
	}
	return width
}
