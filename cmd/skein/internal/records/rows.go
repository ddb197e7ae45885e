package records

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/cmd/skein/internal/records/connect"
	"skein/internal/base/jsondoc"
	"skein/internal/files/textrows"
	"skein/sqlstate"
)

// Bounds of a block. A single record may exceed them.
const (
	blockBytes = 1 << 20
	blockCells = 256 << 10
)

// maxUnchanged bounds the fields that a statement puts back into a whole value.
const maxUnchanged = 50

// toastThreshold is a little below the size of a row from which PostgreSQL moves values to TOAST storage.
const toastThreshold = 1900

// presence says whether a record has a value for a column.
type presence uint8

const (
	missing presence = iota
	present
	unavailable // the stored value stays
)

// row describes one row of a block.
type row struct {
	record int32
	shape  int32
	// omits is the row's entry in the omissions of its batch.
	omits int32
	// version is the row's entry in the versions of its batch.
	version int32
	// oldKey marks the deletion by which an update gives up its key. The update is the next row.
	oldKey bool
	// mayHaveToast says that the row is so large that PostgreSQL would store some values apart.
	mayHaveToast bool
	// skipped says that the row has no effect, because it is outdated or not wanted.
	skipped bool
}

// rowBuilder fills a block with the rows of records. Each row has a cell for each column of the table.
type rowBuilder struct {
	*target
	events  *eventReader
	shapes  *shapes
	unknown *unknownFields
	notices *notices
	moves   map[int32]string // the ids of key changes, by record
	// versions is nil without Options.VersionBy.
	versions *versionReader

	block cellWriter
	rows  []row

	event event
	cells []textrows.Cell // of the current row
	start int             // of its text in the block
	has   []presence      // likewise
	// unchanged has the fields that the current row's whole value lacks.
	unchanged []string
}

func (b *rowBuilder) reset() {
	if cap(b.block.Data) > 4*blockBytes { // after a long record
		b.block.Data = nil
	}
	b.block.Data, b.block.Cells, b.rows = b.block.Data[:0], b.block.Cells[:0], b.rows[:0]
}

func (b *rowBuilder) full() bool {
	return len(b.block.Data)+len(b.unknown.text) >= blockBytes || len(b.block.Cells) >= blockCells
}

// add appends the rows of a record, or none if it fails.
func (b *rowBuilder) add(ctx context.Context, record *Record, index int) error {
	rows, size, writes := len(b.rows), len(b.block.Data), false
	err := b.events.each(ctx, record, &b.event, func() error {
		if len(b.block.Cells)-rows*len(b.columns) >= maxRecordCells {
			return errTooManyRows
		}
		writes = writes || b.event.action == Insert || b.event.action == Upsert
		err := b.addEvent(ctx)
		b.unknown.endRecord(int32(index), err == nil)
		return err
	})
	if err != nil {
		b.unknown.dropRecord(int32(index))
		b.rows, b.block.Cells, b.block.Data = b.rows[:rows], b.block.Cells[:rows*len(b.columns)], b.block.Data[:size]
	}
	if b.event.move != "" {
		b.moves[int32(index)] = b.event.move
	}
	b.evolution.endRecord(index, writes)
	for i := rows; i < len(b.rows); i++ {
		b.rows[i].record = int32(index)
	}
	return err
}

func (b *rowBuilder) addEvent(ctx context.Context) error {
	if err := b.versions.read(&b.event); err != nil {
		return err
	}
	switch b.event.action {
	case Insert, Upsert:
		return b.addRow(ctx)
	case Delete:
		return b.addDelete(ctx)
	case Truncate:
		b.beginRow()
		b.endRow(Truncate)
	}
	return nil
}

func (b *rowBuilder) beginRow() {
	first, width := len(b.block.Cells), len(b.columns)
	b.block.Cells = slices.Grow(b.block.Cells, width)
	b.cells = b.block.Cells[first : first+width]
	for i := range b.cells {
		b.cells[i] = nullCell
	}
	clear(b.has)
	b.start = len(b.block.Data)
	b.unchanged = b.unchanged[:0]
}

func (b *rowBuilder) endRow(action Action) {
	b.block.Cells = b.block.Cells[:len(b.block.Cells)+len(b.cells)]
	r := row{shape: b.shapes.of(action, b.has, b.unchanged), version: b.versions.last()}
	r.mayHaveToast = len(b.block.Data)-b.start >= toastThreshold
	if action.allowsGaps() {
		r.omits = b.shapes.omissions.add(b.fillable, b.has)
	}
	b.rows = append(b.rows, r)
}

func (b *rowBuilder) addRow(ctx context.Context) (err error) {
	e := &b.event
	if b.events.options.Debezium && e.after.typ == nil {
		b.notices.add("", "the change events have no schemas, so dates, times, decimals and bytes are decoded only for columns of those types, which --create and --add-columns cannot infer")
	}
	if e.action == Upsert && e.after.isNull() {
		b.notices.add(b.events.options.ValueColumn, "stores the value null; only a tombstone, or a null with a schema, deletes its row")
	}
	b.beginRow()
	if b.events.options.ValueColumn == "" {
		err = b.setFields(false)
	} else if e.action == Upsert {
		err = cmp.Or(b.findUnchanged(e.after), b.setKeyFields(e.after))
	}
	if err == nil {
		err = b.setParts(ctx, b.parts)
	}
	switch {
	case err != nil:
		return err
	case e.action == Upsert:
		return b.endUpsert(ctx)
	}
	b.endRow(Insert)
	return nil
}

// findUnchanged lists the fields that have Debezium's placeholder, in a value that is stored whole.
func (b *rowBuilder) findUnchanged(value document) error {
	if !value.is(jsondoc.Object) {
		return nil
	}
	for key := value.First(); key.Exists(); key = key.NextKey() {
		if !connect.Unavailable(key.Next().Raw()) {
			continue
		}
		name := plainText(key)
		if !isColumnName(name) || bytes.IndexByte(name, 0) >= 0 || len(b.unchanged) == maxUnchanged {
			return sqlstate.New(sqlstate.DataException, "the record lacks the value of %.100s, and --value-column keeps only %d fields with valid names",
				key.Raw(), maxUnchanged).
				WithHint("Set REPLICA IDENTITY FULL on the source table, or store the fields in columns.")
		}
		b.unchanged = append(b.unchanged, string(name))
	}
	return nil
}

func (b *rowBuilder) endUpsert(ctx context.Context) error {
	if err := b.completeKey(ctx, document{}); err != nil {
		return err
	}
	newRow, action := b.cells, Upsert
	if slices.Contains(b.has, unavailable) || len(b.unchanged) > 0 {
		if b.changesKey() && b.event.KeyChange.Creates {
			return b.endMove(ctx, MoveIn)
		}
		action = Update
	}
	b.endRow(action)
	if b.changesKey() && !b.event.KeyChange.Creates {
		return b.copyFirst(ctx, newRow)
	}
	moved, err := b.deleteOldKey(newRow)
	if action == Update && (moved || b.event.isNew) {
		return ErrNoRow
	}
	return err
}

// copyFirst saves the row that the last one overwrites. A flattened deletion can be such a write, with the field __deleted.
func (b *rowBuilder) copyFirst(ctx context.Context, newRow []textrows.Cell) error {
	b.beginRow()
	for _, at := range b.key {
		b.cells[at] = newRow[at]
	}
	if err := b.endMove(ctx, Copy); err != nil {
		return err
	}
	b.swapLastRows()
	return nil
}

func (b *rowBuilder) swapLastRows() {
	both := b.block.Cells[len(b.block.Cells)-2*len(b.cells):]
	for i := range b.cells {
		both[i], b.cells[i] = b.cells[i], both[i]
	}
	slices.Reverse(b.rows[len(b.rows)-2:])
}

// deleteOldKey adds a deletion before the last row if the event has changed that row's key.
func (b *rowBuilder) deleteOldKey(newRow []textrows.Cell) (moved bool, _ error) {
	if b.event.before.isNull() {
		return false, nil
	}
	b.beginRow()
	if err := b.setKeyFields(b.event.before); err != nil || b.missingKey() >= 0 {
		return false, err
	}
	data := b.block.Data
	if !slices.ContainsFunc(b.key, func(at int) bool { return !bytes.Equal(b.cells[at].Text(data), newRow[at].Text(data)) }) {
		return false, nil
	}
	b.endRow(Delete)
	b.rows[len(b.rows)-1].oldKey = true
	b.swapLastRows() // The deletion comes first, because two texts may be the same key.
	return true, nil
}

func (b *rowBuilder) addDelete(ctx context.Context) error {
	for _, at := range b.key {
		if c := &b.columns[at]; c.origin == fromTime || c.origin == fromOffset {
			return sqlstate.New(sqlstate.FeatureNotSupported, "a deletion cannot find its row, because column %q of the primary key holds the time or offset of an earlier record", c.Name).
				WithHint("Take that column out of the primary key.")
		}
	}
	b.beginRow()
	if err := b.setParts(ctx, b.key); err != nil {
		return err
	}
	if err := b.setKeyFields(b.event.marked); err != nil {
		return err
	}
	if err := b.completeKey(ctx, b.event.before); err != nil {
		return err
	}
	if b.changesKey() {
		return b.endMove(ctx, MoveOut)
	}
	b.endRow(Delete)
	return nil
}

func (b *rowBuilder) set(at int, value document) (err error) {
	c := &b.columns[at]
	b.has[at] = present
	b.cells[at], err = b.block.value(c, value)
	if err == nil && value.typ != nil && c.loss != nil {
		err = c.checkDeclared(value.typ.SQL, b.cells[at].Text(b.block.Data))
	}
	if err != nil {
		return placed(err, "column %q", c.Name)
	}
	return nil
}

// setFields sets the columns that the event's new row has fields for.
// If two fields have one column, it starts again as contested, so that an exact name wins.
func (b *rowBuilder) setFields(contested bool) error {
	object, at, matched := b.event.after, -1, false
	for key := object.First(); key.Exists(); key = key.NextKey() {
		name, err := key.Text()
		if err != nil {
			return err
		}
		value := document{key.Next(), object.typ.Field(name)}
		switch at = b.columnOfField(name, object, at+1); {
		case at < 0, contested && b.columns[at].prefersAnother(name, object):
			if at >= 0 && plainName(string(name)) != plainName(b.columns[at].Name) {
				b.notices.add(b.columns[at].Name, reusedNameNotice)
			}
			if value.needsColumn() && !connect.Unavailable(value.Raw()) && !b.events.deletions.isMarker(string(name)) {
				b.unknown.add(name, value)
			}
		case b.columns[at].origin != fromField:
			b.notices.add(b.columns[at].Name, "is generated or holds a part of the record, so the field of that name is ignored")
		case b.has[at] != missing && !contested:
			b.unknown.endRecord(0, false)
			b.beginRow()
			return b.setFields(true)
		case b.has[at] != missing:
			return malformed("the record has two fields for column %q", b.columns[at].Name)
		case b.key != nil && connect.Unavailable(value.Raw()):
			matched, err = true, b.setUnchanged(at, name)
		default:
			matched, err = true, b.set(at, value)
		}
		if err != nil {
			return err
		}
	}
	if !matched {
		return b.unknown.noneMatched()
	}
	return nil
}

var errNoFields = sqlstate.New(sqlstate.UndefinedColumn, "no field of the record matches a column of the table").
	WithHint("--add-columns adds columns for new fields, and --value-column stores whole values.")

func (b *rowBuilder) setUnchanged(at int, name []byte) error {
	// An old row can have an empty stand-in for a column outside the replica identity. A TOAST value is never that short.
	const longestStandIn = len(`"\\x"`)
	old := b.event.before.field(name)
	if old.Exists() && len(old.Raw()) > longestStandIn && !connect.Unavailable(old.Raw()) {
		return b.set(at, old)
	}
	b.has[at] = unavailable
	return nil
}

// setParts sets those of the columns that hold a part of the record.
func (b *rowBuilder) setParts(ctx context.Context, columns []int) (err error) {
	e := &b.event
	for _, at := range columns {
		switch b.columns[at].origin {
		case fromValue:
			err = b.set(at, e.after)
		case fromKey:
			err = b.setWholeKey(ctx, at)
		case fromTime:
			b.cells[at] = b.block.time(e.Record)
		case fromPartition:
			b.cells[at] = b.block.integer(int64(e.Partition))
		case fromOffset:
			b.cells[at] = b.block.integer(e.Offset)
		default:
			continue
		}
		b.has[at] = present
		if err != nil {
			return err
		}
	}
	return nil
}

func (b *rowBuilder) setWholeKey(ctx context.Context, at int) (err error) {
	if b.columns[at].Type.ID() == arrow.BINARY {
		b.cells[at], err = b.block.bytes(b.event.Key)
		return err
	}
	key, err := b.events.key(ctx, b.event.Record)
	if err != nil {
		return err
	}
	return b.set(at, key)
}

// missingKey returns a column of the primary key that has no value yet, or -1.
func (b *rowBuilder) missingKey() int {
	for _, at := range b.key {
		if b.cells[at] == nullCell {
			return at
		}
	}
	return -1
}

// completeKey takes what the primary key lacks from the record's key, and then from an old row.
func (b *rowBuilder) completeKey(ctx context.Context, old document) error {
	if b.missingKey() < 0 {
		return nil
	}
	key, err := b.events.key(ctx, b.event.Record)
	switch {
	case err != nil:
	case key.hasFields():
		err = b.setKeyFields(key)
	case len(b.key) == 1 && old.isNull():
		err = b.set(b.key[0], key)
	}
	if err == nil {
		err = b.setKeyFields(old)
	}
	if at := b.missingKey(); err == nil && at >= 0 {
		return sqlstate.New(sqlstate.NotNullViolation, "neither the record's key nor its value has column %q of the primary key", b.columns[at].Name)
	}
	return err
}

// setKeyFields sets the columns of the primary key that have no value yet.
func (b *rowBuilder) setKeyFields(object document) error {
	if !object.is(jsondoc.Object) {
		return nil
	}
	for key := object.First(); key.Exists() && b.missingKey() >= 0; key = key.NextKey() {
		name, err := key.Text()
		if err != nil {
			return err
		}
		at := b.columnOfField(name, object, b.key[0])
		wanted := at >= 0 && b.columns[at].inKey && b.columns[at].origin == fromField && b.cells[at] == nullCell
		if !wanted || b.columns[at].prefersAnother(name, object) || connect.Unavailable(key.Next().Raw()) {
			continue
		}
		if err := b.set(at, document{key.Next(), object.typ.Field(name)}); err != nil {
			return err
		}
	}
	return nil
}
