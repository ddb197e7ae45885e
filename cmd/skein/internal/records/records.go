// Package records turns the records of a topic into changes of a table. It talks to neither Kafka nor Skein.
//
// Each message becomes JSON first. Its fields become the cells of a block, which the converters of `skein load`
// turn into columns. The outcome for a record does not depend on the other records, except that a later change
// of its key may supersede it, and that records share the room for new columns.
// A caller can therefore decode any part of a batch again. A record with several rows is stored or rejected as a whole.
package records

import (
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/sqlstate"
)

// Record is a record of a topic. A nil Value makes it a tombstone.
type Record struct {
	Key, Value []byte
	Time       time.Time
	Partition  int32
	Offset     int64
	KeyChange  *KeyChange // or nil
	// KeySchema and ValueSchema are the schema ids from the headers, as they would start a message; or nil.
	KeySchema, ValueSchema []byte
}

func (r *Record) hasTime() bool {
	const noTimestamp = -1 // in Kafka's protocol
	return !r.Time.IsZero() && r.Time.UnixMilli() != noTimestamp
}

// KeyChange marks the deletion and the creation by which Debezium changes a primary key.
type KeyChange struct {
	OtherKey []byte
	Creates  bool
	// ID is the same for both halves. The caller sets it for flattened events, which lack their place in the source's log.
	ID string
}

// Table describes the table that receives the records.
type Table struct {
	Schema   *arrow.Schema // with the metadata of Flight SQL
	Key      []string
	Defaults []string // the columns that have a default, or are serial
	// Fillable are those of Defaults whose values the caller can compute. See Step.Gaps.
	Fillable  []string
	Generated []string
	Padded    []string // the columns of Key whose trailing spaces do not count; only a KeyHash needs them
	Zone      string   // of timestamps without an offset
	// Cascades says that a deletion can change other rows, through the action of a foreign key.
	Cascades bool
	// CascadesUpdates says the same of an update that keeps the primary key.
	CascadesUpdates bool
}

// Batch is the outcome of some records, and owns its memory. Each record is either in Steps, in Rejects or in Skipped.
// Only a record that changes a key or has several rows can be in several steps.
//
// With Options.VersionBy, the outcome also depends on the changes that the table has. The batch then has no Steps until Plan.
type Batch struct {
	Records int    // how many it covers
	Steps   []Step // to be applied in order, in one transaction
	Rejects []Reject
	Skipped []int    // the records that have no effect, or whose effect a later record overwrites
	Unknown []Column // the fields that have values, but no column
	Members []Member // likewise within structs
	Notices []string // a Decoder reports each only once
	// Additions has each of Unknown as a column that can be widened. Changes are for Decoder.NextChange.
	Additions []Addition
	Changes   []Change
	// Places has the key and the partition of each upsert and deletion, unless they have versions.
	Places []KeyPlace
	// Versions has the new versions of the keys that Steps change, and Outdated counts the changes that were too old for that.
	Versions []KeyVersion
	Outdated int
	// UnorderedMoves has the records that give a row another key, although their partition lacks the row's latest change.
	UnorderedMoves []int

	unplanned *unplanned // nil unless Options.HashesKeys
}

// KeyPlace says that a partition has a change of a key. Equal keys have equal hashes within one process.
type KeyPlace struct {
	Hash      uint64
	Partition int32
}

// Action is what a step does with its rows.
type Action uint8

// The actions, in the order of steps that have no key in common.
const (
	none     Action = iota
	Truncate        // deletes all rows of the table
	Delete          // has the key's columns
	Copy            // has the key's columns, and saves a copy of each row
	MoveOut         // is a Copy and then a Delete
	Update          // has the key's columns, and then any to set; each row must exist
	Upsert          // replaces the rows that have the same keys
	MoveIn          // is an Upsert that takes some values from those copies, which must exist
	Insert
)

func (a Action) deletes() bool { return a == Delete || a == MoveOut }

// Copies reports whether an action is the first half of a key change.
func (a Action) Copies() bool { return a == Copy || a == MoveOut }

// Step is one statement. The columns that an Insert or an Upsert lacks take their defaults.
type Step struct {
	Action  Action
	Schema  *arrow.Schema
	Rows    []arrow.RecordBatch
	Records []int     // of each row
	Keys    []KeyHash // likewise, if Options.HashesKeys
	// Moves has an id for each row, which a Copy or MoveOut shares with its MoveIn.
	Moves []string
	// Unavailable names the columns that a MoveIn takes from the copies.
	Unavailable []string
	// Partial is set if an Update or a MoveIn stores whole values that lack some fields.
	Partial PartialValue
	// Gaps has the columns that only some rows of an Insert or an Upsert omit. Rows has NULL there, until Filled.
	Gaps []Gap

	vectors []*columnar.Batch // of Rows
}

// PartialValue names the column of --value-column, and the fields that keep their values from the earlier row.
type PartialValue struct {
	Column string
	Fields []string
}

// Reject is a record that does not fit the table.
type Reject struct {
	Record int
	Err    *sqlstate.Error
}

// Reason returns the error as valid SQL text.
func (r Reject) Reason() string { return validText(r.Err.Error()) }

// Column is a column that would hold a field.
type Column struct {
	Name    string
	Type    string // as SQL spells it
	Records int    // how many have the field
	Default string // as SQL spells it, or ""
	First   int    // the first record that has the field
	// Respelled says that the name also finds an earlier column, which gets the field until this one exists.
	Respelled bool
}

// Member is a member of objects that the struct type of their column lacks.
type Member struct {
	Path   string // such as address.zip
	Values int
}

// The reasons for rejects that depend on the table's rows or on the topic.
var (
	ErrNoRow = sqlstate.New(sqlstate.DataException, "the record lacks the value of a TOAST column, and there is no earlier row to take it from").
			WithHint("Set REPLICA IDENTITY FULL on the source table, and take a snapshot of the row.")
	ErrUnorderedTruncate = sqlstate.New(sqlstate.FeatureNotSupported, "the source table was truncated, but several partitions feed this table, and their records have no common order").
				WithHint("Delete the older rows yourself, or use a topic with one partition.")
)
