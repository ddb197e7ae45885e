package records

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/cmd/skein/internal/records/connect"
	"skein/cmd/skein/internal/records/registry"
)

// Options say what records contain, and where their parts go.
type Options struct {
	Registry *registry.Client // of Avro values; nil if they are JSON
	Upsert   bool
	Debezium bool // implies Upsert

	// The columns for the parts of a record; "" for none.
	ValueColumn, KeyColumn, TimeColumn, PartitionColumn, OffsetColumn string

	// VersionBy says what orders the changes of a key: "field:NAME", "time", "position", or "" for their order of arrival.
	VersionBy string
	// Keyed makes upserts wait for Batch.Plan even without versions, and gives their steps Keys.
	Keyed bool
	// DeleteWhen has the conditions that make a row a deletion, each as FIELD or FIELD=VALUE. One of them suffices.
	DeleteWhen []string

	// EpochUnits has the units of numbers in columns of times, each as UNIT or COLUMN=UNIT.
	EpochUnits []string
	// Decimals is how Debezium's JSON without schemas encodes decimals: "base64", "text", or "" if that is unknown.
	Decimals string
	// MaxColumns is the width up to which the caller adds columns for Batch.Unknown, or 0 if it adds none.
	MaxColumns int
	// Widens says that the caller changes the types of inferred columns. Unsaved may be nil.
	Widens  bool
	Unsaved *UnsavedNotes

	KeyFormat  string // one of KeyFormats, or "" for the first
	JSONValues bool   // only the keys need the Registry
}

// Check reports options that are invalid for any table.
func (o Options) Check() error {
	switch {
	case o.Debezium && o.ValueColumn != "":
		return errors.New("--debezium stores fields, and --value-column whole values: give one of them")
	case o.Decimals != "" && !o.Debezium:
		return errors.New("--debezium-decimals needs --debezium")
	case o.Decimals != "" && o.Decimals != connect.Base64Decimals && o.Decimals != connect.TextDecimals:
		return fmt.Errorf("--debezium-decimals must be base64 or text, not %q", o.Decimals)
	}
	if err := cmp.Or(o.checkVersionBy(), o.checkDeleteWhen()); err != nil {
		return err
	}
	flags := map[string]string{}
	for _, p := range o.parts() {
		if other, taken := flags[p.column]; taken {
			return fmt.Errorf("%s and %s both name the column %q", other, p.flag, p.column)
		}
		flags[p.column] = p.flag
	}
	_, err := o.epochUnits()
	return errors.Join(err, o.checkKeyFormat())
}

func (o *Options) upserts() bool { return o.Upsert || o.Debezium }

var unitsPerSecond = map[string]int64{"s": 1, "ms": 1e3, "us": 1e6, "ns": 1e9}

// epochUnits returns the units per second by column. The name "" stands for the other columns.
func (o *Options) epochUnits() (map[string]int64, error) {
	units := map[string]int64{}
	for _, text := range o.EpochUnits {
		at := strings.LastIndexByte(text, '=')
		column := text[:max(at, 0)]
		units[column] = unitsPerSecond[text[at+1:]]
		if units[column] == 0 {
			return nil, fmt.Errorf("--epoch-unit must be s, ms, us or ns, alone or as COLUMN=UNIT, not %q", text)
		}
	}
	return units, nil
}

// origin is where the values of a column come from.
type origin uint8

const (
	fromField origin = iota
	fromServer
	fromValue
	fromKey
	fromTime
	fromPartition
	fromOffset
)

// part is a part of a record that has its own column.
type part struct {
	origin       origin
	flag, column string
	typ          arrow.DataType // of a new column
}

var instant = &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: "UTC"}

func (o *Options) parts() (wanted []part) {
	for _, p := range []part{
		{fromValue, "--value-column", o.ValueColumn, catalog.JSONB},
		{fromKey, "--key-column", o.KeyColumn, catalog.Text},
		{fromTime, "--time-column", o.TimeColumn, instant},
		{fromPartition, "--partition-column", o.PartitionColumn, catalog.Integer},
		{fromOffset, "--offset-column", o.OffsetColumn, catalog.BigInt},
	} {
		if p.column != "" {
			wanted = append(wanted, p)
		}
	}
	return wanted
}

// HasAvroValues reports whether values are Avro, and not JSON.
func (o *Options) HasAvroValues() bool { return o.Registry != nil && !o.JSONValues }

// HashesKeys reports whether batches have a KeyHash for each row, and need Plan.
func (o *Options) HashesKeys() bool { return o.VersionBy != "" || o.Keyed && o.upserts() }

// MovesRows reports whether steps can have the actions Copy, MoveOut and MoveIn.
func (o *Options) MovesRows() bool { return o.upserts() }
