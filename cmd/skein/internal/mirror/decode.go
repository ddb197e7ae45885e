package mirror

import (
	"context"
	"slices"
	"strconv"

	"github.com/jackc/pglogrepl"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/base/sqllex"
)

const (
	// changeBytes and cellBytes estimate the memory of a change beyond its text.
	changeBytes = 128
	cellBytes   = 24
)

// decoder turns pgoutput messages into the changes of the followed tables. It ignores other tables.
type decoder struct {
	charset *pgsource.Charset
	layouts map[uint32]*pglogrepl.RelationMessage
	// relations is indexed by the OIDs of parts. A partition can belong to several mirrored tables.
	relations map[uint32][]*relation
	// changed has the tables with changes since the last flush, and those that the last flush before the commit must visit.
	changed []*followed
	// bytes is the estimated size of those changes.
	bytes int
	// count is the number of changes since the last commit.
	count int
}

// followed is a table with its collected changes.
type followed struct {
	*entry
	changes *changes
	listed  bool // in the decoder's changed
}

// relation maps the tuples of a table or partition to the rows of its mirrored table.
type relation struct {
	*followed
	columns []int // the index in the row of each value of a tuple; nil until the first tuple of a layout
	blank   row   // the values of the columns that a tuple lacks
}

func newDecoder(charset *pgsource.Charset, entries []*entry) *decoder {
	d := &decoder{charset: charset, layouts: map[uint32]*pglogrepl.RelationMessage{}, relations: map[uint32][]*relation{}}
	for _, e := range entries {
		d.addParts(&followed{entry: e, changes: newChanges(e.Table)})
	}
	return d
}

// addParts registers a table and its partitions.
func (d *decoder) addParts(f *followed) {
	for _, p := range f.Table.Parts {
		if !slices.ContainsFunc(d.relations[p.OID], func(r *relation) bool { return r.followed == f }) {
			d.relations[p.OID] = append(d.relations[p.OID], &relation{followed: f})
		}
	}
}

// decode records a message of the transaction that commits at position. If the message does not fit a table, decode
// calls explain and, if that succeeds, retries once. It returns tableErrors, or the error of explain or of a server.
func (d *decoder) decode(ctx context.Context, message pglogrepl.Message, position pglogrepl.LSN, explain func(*entry) error) error {
	var oid uint32
	var before, after *pglogrepl.TupleData
	switch m := message.(type) {
	case *pglogrepl.RelationMessage:
		d.layouts[m.RelationID] = m
		if d.relations[m.RelationID] == nil {
			delete(d.layouts, m.RelationID)
			return nil
		}
		for _, c := range m.Columns {
			var err error
			c.Name, err = d.charset.Decode(ctx, []byte(c.Name))
			if err != nil && !pgsource.InvalidText(err) {
				return err
			}
		}
		for _, r := range d.relations[m.RelationID] {
			r.columns = nil
		}
	case *pglogrepl.TruncateMessage:
		return d.truncate(m.RelationIDs)
	case *pglogrepl.InsertMessage:
		oid, after = m.RelationID, m.Tuple
	case *pglogrepl.UpdateMessage:
		oid, before, after = m.RelationID, m.OldTuple, m.NewTuple
	case *pglogrepl.DeleteMessage:
		oid, before = m.RelationID, m.OldTuple
	}
	for _, r := range d.relations[oid] {
		for explained := false; ; explained = true {
			var err error
			if r.columns == nil {
				err = r.bind(d.layouts[oid], position)
			}
			if err == nil {
				err = d.change(ctx, r, message.Type(), before, after)
			}
			if err == nil {
				break
			}
			if explained {
				return asTableError(r.entry, err)
			}
			if err := explain(r.entry); err != nil {
				return err
			}
		}
	}
	return nil
}

// bind maps the columns of a Relation message to the table's columns.
func (r *relation) bind(layout *pglogrepl.RelationMessage, position pglogrepl.LSN) error {
	t := r.Table
	unexplained := needsCopy("the stream has rows from a definition that no longer exists")
	if layout == nil {
		return unexplained
	}
	columns, ok := t.align(layout, position)
	for i, at := range columns {
		ok = ok && (layout.Columns[i].Flags&1 != 0 || !slices.Contains(r.changes.match, at))
	}
	if !ok {
		return unexplained
	}
	r.columns, r.blank = columns, make(row, len(t.Columns))
	for i, c := range t.Columns {
		if !t.part(layout.RelationID).sends(c.Name) {
			r.blank[i] = cell{strconv.FormatUint(uint64(layout.RelationID), 10), generated}
		} else if c.Fill != nil {
			r.blank[i] = cell{*c.Fill, present}
		}
	}
	return nil
}

// change records an INSERT, UPDATE or DELETE, or nothing if it fails.
func (d *decoder) change(ctx context.Context, r *relation, kind pglogrepl.MessageType, before, after *pglogrepl.TupleData) error {
	old, err := d.row(ctx, r, before)
	if err != nil {
		return err
	}
	now, err := d.row(ctx, r, after)
	if err != nil {
		return err
	}
	switch c := r.changes; {
	case kind == pglogrepl.MessageTypeInsert && !now.incomplete():
		c.insert(now)
	case kind == pglogrepl.MessageTypeInsert || !c.keyed && (old == nil || old.incomplete()):
		return needsCopy("the stream has an incomplete row")
	case kind == pglogrepl.MessageTypeDelete:
		c.delete(old)
	case c.update(old, now):
		d.bytes += c.readBackBytes
	}
	d.note(r.followed)
	return nil
}

func (d *decoder) note(f *followed) {
	d.count++
	d.bytes += changeBytes
	if !f.listed {
		f.listed, d.changed = true, append(d.changed, f)
	}
}

func (d *decoder) row(ctx context.Context, r *relation, tuple *pglogrepl.TupleData) (row, error) {
	if tuple == nil {
		return nil, nil
	}
	if len(tuple.Columns) != len(r.columns) {
		return nil, needsCopy("the stream has a row with %d columns instead of %d", len(tuple.Columns), len(r.columns))
	}
	values := slices.Clone(r.blank)
	for i, sent := range tuple.Columns {
		if r.columns[i] == ignored {
			continue
		}
		var c cell
		switch sent.DataType {
		case pglogrepl.TupleDataTypeText:
			column := &r.Table.Columns[r.columns[i]]
			text, err := d.charset.Decode(ctx, sent.Data)
			if pgsource.InvalidText(err) { // The copy will fail too, unless the row has been corrected.
				return nil, needsCopy("the stream has invalid text in column %s: %v", sqllex.QuoteName(column.Name), err)
			} else if err != nil {
				return nil, err
			}
			if c = column.convert(cell{text, present}); column.lacksLabel(c.text) {
				return nil, needsCopy("a label of the enum %s was renamed", column.TypeName)
			}
		case pglogrepl.TupleDataTypeToast:
			c.kind = unchanged
		}
		values[r.columns[i]] = c
		d.bytes += len(c.text) + cellBytes
	}
	return values, nil
}

// truncate fails for the tables of which only some partitions are truncated.
func (d *decoder) truncate(oids []uint32) error {
	seen, partly := map[*followed]bool{}, tableErrors{}
	for _, oid := range oids {
		for _, r := range d.relations[oid] {
			if seen[r.followed] {
				continue
			}
			seen[r.followed] = true
			if slices.ContainsFunc(r.Table.senders(), func(p part) bool { return !slices.Contains(oids, p.OID) }) {
				partly[r.ID] = partialError{"some of its partitions were truncated", oids}
			}
			r.changes.truncate()
			d.note(r.followed)
		}
	}
	if len(partly) > 0 {
		return partly
	}
	return nil
}
