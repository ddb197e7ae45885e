package records

import (
	"context"
	"maps"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/cmd/skein/internal/records/connect"
	"skein/internal/types/coltype"
)

// maxCachedTypes bounds the types of fields whose needs a column remembers.
const maxCachedTypes = 256

const splitNotice = "holds a field that an alias relates to another column, so its values are in both; copy them to one, and drop the other"

const reusedNameNotice = "holds two fields, because a new field has the name that a renamed one had; its earlier values belong to the renamed field"

// Change is what a record asks of the table before it is applied. Because each change takes effect at its record,
// the table does not depend on how records fall into batches.
type Change struct {
	Record  int
	Columns []ColumnChange
}

// ColumnChange gives a column a new note, and perhaps another type or the values of another column.
type ColumnChange struct {
	Name string
	Note Note
	// From and To are the types. To is nil if the type stays.
	From, To arrow.DataType
	// Emptied says that, by the note, the stored values are all NULL or empty arrays.
	Emptied bool
	// Exact replaces To if that would round stored integers. It may be nil.
	Exact arrow.DataType
	// Absorbs names a column that holds the same field under another name, or is "". AbsorbedNote is its note.
	Absorbs      string
	AbsorbedNote Note
}

// evolution collects the changes that records ask for, while their values are set.
type evolution struct {
	survey  *survey // infers the types of single values
	pending []ColumnChange
	found   []Change
	split   map[string]bool // the columns for splitNotice
	reused  map[string]bool // likewise for reusedNameNotice
	// zoneChangesHashes says that versions are stored, and that a local time gets another KeyHash as a timestamptz.
	zoneChangesHashes bool
}

// of returns the current record's change of a column.
func (e *evolution) of(c *column) *ColumnChange {
	at := slices.IndexFunc(e.pending, func(change ColumnChange) bool { return change.Name == c.Name })
	if at < 0 {
		at, e.pending = len(e.pending), append(e.pending, ColumnChange{Name: c.Name, Note: c.note, From: c.Type})
	}
	return &e.pending[at]
}

// endRecord keeps the changes of a record that writes a row.
func (e *evolution) endRecord(index int, writes bool) {
	if len(e.pending) > 0 && writes {
		e.found = append(e.found, Change{index, e.pending})
	}
	e.pending = nil
}

// endBatch moves what the records have shown about the table to their batch and the notices.
func (d *Decoder) endBatch(out *Batch) {
	e, b := d.target.evolution, &d.builder
	out.Changes, e.found = e.found, nil
	for _, change := range out.Changes {
		for _, c := range change.Columns {
			if c.To != nil && !holdsAll(c.To) && len(d.notices.pending) > 0 { // The wider column loses nothing.
				d.notices.retract(c.Name)
			}
		}
	}
	out.Additions = b.unknown.survey.additions()
	for _, name := range slices.Sorted(maps.Keys(e.split)) {
		d.notices.add(name, splitNotice)
	}
	for _, name := range slices.Sorted(maps.Keys(e.reused)) {
		d.notices.add(name, reusedNameNotice)
	}
	if b.events.keys.sawAmbiguousKey {
		d.notices.add("", ambiguousKeyNotice)
	}
}

// declaredFit is what the values of one declared type need in a column.
type declaredFit struct {
	reshaped *connect.Type     // or nil
	wider    arrow.DataType    // or nil
	members  map[string]string // those that the column's note lacks
}

// observe notes what a value asks of its column. It returns the type that reshapes the value, or nil.
func (c *column) observe(value document) *connect.Type {
	if value.typ == nil {
		if c.inferred && value.Exists() {
			c.widen(c.needs(value, c.evolution.survey), value)
		}
		return nil
	}
	if value.typ != c.lastType {
		c.lastType, c.lastFit = value.typ, c.fitOf(value.typ)
	}
	c.widen(c.lastFit.wider, value)
	if len(c.lastFit.members) > 0 {
		note := &c.evolution.of(c).Note
		note.Members = maps.Clone(c.lastFit.members)
		maps.Copy(note.Members, c.note.Members)
	}
	return c.lastFit.reshaped
}

func (c *column) fitOf(typ *connect.Type) *declaredFit {
	if fit := c.fits[typ]; fit != nil {
		return fit
	}
	fit := &declaredFit{members: map[string]string{}}
	fit.reshaped = typ.Reshaped(c.Type, func(into *arrow.StructType, path, field string, aliases []string) string {
		return c.memberOf(into, path, append([]string{field}, aliases...), fit.members)
	})
	switch needed := wider(c.Type, typ.SQL); {
	case !c.inferred:
	case c.note.Empty && !coltype.IsJSON(c.Type):
		fit.wider = typ.SQL
	case c.note.Empty, !sameType(needed, c.Type):
		fit.wider = needed
	}
	if c.fits == nil || len(c.fits) >= maxCachedTypes {
		c.fits = map[*connect.Type]*declaredFit{}
	}
	c.fits[typ] = fit
	return fit
}

// memberOf returns the member of a struct for the first of a field's names that has one. The other names are added to learned.
func (c *column) memberOf(into *arrow.StructType, path string, names []string, learned map[string]string) (member string) {
	var unknown []string
	for _, name := range names {
		found := name
		if _, exists := into.FieldIdx(name); !exists {
			found = c.note.Members[path+name]
		}
		if found == "" {
			unknown = append(unknown, name)
		} else if member == "" {
			member = found
		}
	}
	for i := 0; member != "" && i < len(unknown); i++ {
		learned[path+unknown[i]] = member
	}
	return member
}

// widen asks for a type, which may be nil.
func (c *column) widen(to arrow.DataType, value document) {
	if to == nil || holdsAll(to) && !c.note.Mixable && !c.note.Empty || c.losesKeys(to, value) {
		return
	}
	change := c.evolution.of(c)
	change.Note.Inferred, change.Emptied = catalog.TypeName(to), c.note.Empty
	change.Note.Mixable, change.Note.Empty = c.note.Mixable || c.note.Empty, value.typ == nil && isEmptyArray(value.Raw())
	if !sameType(to, c.Type) {
		change.To = to
	}
	if arrow.IsInteger(leafOf(c.Type).ID()) && arrow.IsFloating(leafOf(to).ID()) {
		change.Exact = withNumerics(to)
	}
}

// losesKeys reports whether later records might miss the rows or the versions of their keys if the column had another type.
// As text, a stored timestamp or fraction has its SQL spelling, and a record's has that of its producer.
func (c *column) losesKeys(to arrow.DataType, value document) bool {
	if !c.inKey || c.note.Empty {
		return false
	}
	respells := holdsAll(to) && value.typ == nil && !arrow.IsInteger(c.Type.ID())
	return respells || c.evolution.zoneChangesHashes && hasZone(to) && !hasZone(c.Type)
}

func hasZone(dt arrow.DataType) bool {
	t, ok := dt.(*arrow.TimestampType)
	return ok && t.TimeZone != ""
}

// relate notes that a field with some aliases has gone to a column.
func (t *target) relate(at int, name []byte, aliases []string, object document) {
	c := &t.columns[at]
	if c.origin != fromField {
		return
	}
	if t.columnOf(name, at) < 0 {
		c.remember(string(name))
	}
	for _, alias := range aliases {
		switch other := t.columnOf([]byte(alias), at); {
		case other < 0:
			c.remember(alias)
		case other != at && t.hasFieldFor(other, object): // A new field has taken the former name.
			t.evolution.reused[t.columns[other].Name] = true
		case other != at && t.columns[other].origin == fromField:
			t.columns[min(at, other)].absorb(&t.columns[max(at, other)])
		}
	}
}

func (t *target) hasFieldFor(at int, object document) bool {
	for key := object.First(); key.Exists(); key = key.NextKey() {
		if t.columnOf(plainText(key), at) == at {
			return true
		}
	}
	return false
}

func (c *column) remember(name string) {
	if note := &c.evolution.of(c).Note; !slices.Contains(note.Fields, name) {
		note.Fields = append(slices.Clip(note.Fields), name)
	}
}

// absorb joins two columns that consumers have made before any record related their fields.
func (c *column) absorb(later *column) {
	if !c.inferred || !later.inferred || later.inKey || !sameType(c.Type, later.Type) {
		c.evolution.split[later.Name] = true
		return
	}
	change := c.evolution.of(c)
	change.Absorbs, change.AbsorbedNote = later.Name, later.note
}

// NextChange returns the first of a batch's changes that is due, or nil. A column does not become text or jsonb for
// a record that would be rejected even then.
func (d *Decoder) NextChange(ctx context.Context, records []Record, changes []Change) (*Change, error) {
	for i := range changes {
		change := &changes[i]
		if !slices.ContainsFunc(change.Columns, func(c ColumnChange) bool { return c.To != nil && holdsAll(c.To) }) {
			return change, nil
		}
		trial, err := d.trialFor(change.Columns)
		if err != nil {
			return nil, err
		}
		outcome, err := trial.Decode(ctx, records[change.Record:change.Record+1])
		if err != nil {
			return nil, err
		}
		if len(outcome.Rejects) == 0 || len(outcome.Changes) > 0 {
			return change, nil
		}
	}
	return nil, nil
}

// trialFor returns a decoder for the table as it would be after some changes.
func (d *Decoder) trialFor(changes []ColumnChange) (_ *Decoder, err error) {
	table := d.target.table
	fields := table.Schema.Fields()
	for _, c := range changes {
		if c.To != nil {
			f := &fields[table.Schema.FieldIndices(c.Name)[0]]
			f.Type, f.Metadata = c.To, arrow.Metadata{}
		}
	}
	table.Schema = arrow.NewSchema(fields, nil)
	if t := d.target; t.trial == nil || !t.trial.target.table.Schema.Equal(table.Schema) {
		t.trial, err = NewDecoder(table, *d.builder.events.options)
	}
	return d.target.trial, err
}
