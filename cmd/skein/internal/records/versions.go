package records

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"skein/cmd/skein/internal/records/connect"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

// The values of Options.VersionBy.
const (
	byField    = "field:"
	byTime     = "time"
	byPosition = "position"
)

// maxVersionBytes bounds the text of a version, or of a part of a position.
const maxVersionBytes = 100

// positionFields are the members of "source" by which Debezium's connectors give a place in the source's log, most significant first.
var positionFields = [][]string{
	{"lsn"},                // PostgreSQL
	{"file", "pos", "row"}, // MySQL and MariaDB
	{"commit_lsn", "change_lsn", "event_serial_no"}, // SQL Server
}

// flattenedPositions name the fields in which Debezium's flattening can put PostgreSQL's position.
var flattenedPositions = []string{byField + "__lsn", byField + "__source_lsn"}

func (o *Options) checkVersionBy() error {
	switch name, isField := strings.CutPrefix(o.VersionBy, byField); {
	case o.VersionBy == "":
	case !o.upserts():
		return errors.New("--version-by needs --upsert or --debezium")
	case o.VersionBy == byPosition && !o.Debezium:
		return errors.New("--version-by position needs --debezium; for flattened events, add the field lsn in the connector and give field:__lsn")
	case o.VersionBy != byTime && o.VersionBy != byPosition && (!isField || name == ""):
		return fmt.Errorf("--version-by must be field:NAME, time or position, not %q", o.VersionBy)
	}
	return nil
}

// versionReader finds the version of each event, as bytes that sort like it. Its methods do nothing on nil.
type versionReader struct {
	by string
	// inSourceOrder says that each partition has its changes in the order of the source's log. That order is right even
	// where versions go back, as they do after a failover of the source, a snapshot, or a correction of a clock.
	inSourceOrder bool
	field         *fieldPath // or nil
	rewriter      connect.Rewriter

	// all has the versions of the current batch, with nil for an event that has none. They share the memory of arena.
	all   [][]byte
	arena []byte
}

func newVersionReader(o *Options) *versionReader {
	if o.VersionBy == "" {
		return nil
	}
	v := &versionReader{by: o.VersionBy, inSourceOrder: o.Debezium || slices.Contains(flattenedPositions, o.VersionBy)}
	if name, isField := strings.CutPrefix(o.VersionBy, byField); isField {
		v.field = newFieldPath(name)
	}
	return v
}

func (v *versionReader) beginBatch() {
	if v != nil {
		v.all, v.arena = nil, nil
	}
}

// last returns the entry of the latest event in all.
func (v *versionReader) last() int32 {
	if v == nil {
		return 0
	}
	return int32(len(v.all) - 1)
}

// read adds the version of an event.
func (v *versionReader) read(e *event) (err error) {
	if v == nil {
		return nil
	}
	start := len(v.arena)
	switch {
	case e.action != Upsert && e.action != Delete:
	case v.by == byTime:
		err = v.readTime(e.Record)
	case v.by == byPosition:
		err = v.readPosition(e)
	default:
		err = v.readField(e)
	}
	var version []byte
	if len(v.arena) > start {
		version = v.arena[start:]
	}
	v.all = append(v.all, version)
	return err
}

func (v *versionReader) appendNumber(n numeric.Value) {
	v.arena = n.AppendKey(append(v.arena, 1)) // The byte before a further key must be below numeric.KeyTail.
}

func (v *versionReader) readTime(r *Record) error {
	if !r.hasTime() {
		return sqlstate.New(sqlstate.NullValueNotAllowed, "the record has no timestamp for --version-by")
	}
	v.appendNumber(numeric.FromInt64(r.Time.UnixMilli(), 0))
	return nil
}

// readPosition reads no version for a tombstone, and none for a snapshot's read. A transaction that commits after a snapshot
// can have changes before the snapshot's position.
func (v *versionReader) readPosition(e *event) error {
	if isTombstone := e.action == Delete && !e.source.Exists(); isTombstone || e.isSnapshot {
		return nil
	}
	for _, names := range positionFields {
		if e.source.field([]byte(names[0])).isNull() {
			continue
		}
		for _, name := range names {
			if part := e.source.field([]byte(name)); !part.isNull() {
				v.appendPositionPart(plainText(part.Value))
			}
		}
		return nil
	}
	return malformed(`the change event has no position in "source" that --version-by knows`).WithHint("Use --version-by time, or a field of the rows.")
}

// appendPositionPart orders texts by their length first, which suits digits, and names that end in a counter.
func (v *versionReader) appendPositionPart(text []byte) {
	text = text[:min(len(text), maxVersionBytes)]
	v.arena = append(binary.BigEndian.AppendUint16(v.arena, uint16(len(text))), text...)
}

// readField reads no version for a deletion that lacks one. Debezium sends a zero in place of a deleted row's value.
func (v *versionReader) readField(e *event) error {
	field := v.field.in(e.after)
	if field.isNull() && e.action == Delete {
		return nil
	}
	if field.isNull() {
		return sqlstate.New(sqlstate.NullValueNotAllowed, "the record has no value in the field %q of --version-by", v.field.name)
	}
	n, err := v.numberOf(field)
	if err != nil {
		return sqlstate.New(sqlstate.InvalidText, "the version %.100s in the field %q is neither a number nor a timestamp", field.Raw(), v.field.name)
	}
	if isStandIn := e.action == Delete && n.IsZero(); !isStandIn {
		v.appendNumber(n)
	}
	return nil
}

var errNoVersion = errors.New("not a version")

// numberOf returns a number, or the seconds of a timestamp since 1970.
func (v *versionReader) numberOf(field document) (numeric.Value, error) {
	value, err := field.Value, error(nil)
	if field.typ.Encoded() {
		value, err = v.rewriter.Rewrite(value, field.typ)
	}
	if err != nil || !value.Kind().Scalar() || value.Kind() == jsondoc.Boolean {
		return numeric.Value{}, errNoVersion
	}
	text := plainText(value)
	// A word such as "now" or "NaN" has no fixed place among versions.
	if len(text) == 0 || len(text) > maxVersionBytes || text[0] > '9' {
		return numeric.Value{}, errNoVersion
	}
	if isDate := len(text) >= len("2006-01-02") && text[4] == '-' && text[7] == '-'; !isDate {
		return numeric.Parse(text)
	}
	if nanos, err := casts.ParseTimestamp(text, 1e9, true); err == nil {
		return numeric.FromInt64(nanos, 9), nil
	}
	micros, err := casts.ParseTimestamp(text, 1e6, true) // Nanoseconds reach only from 1678 to 2262.
	return numeric.FromInt64(micros, 6), err
}
