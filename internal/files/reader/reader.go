// Package reader reads CSV, JSON, Parquet, Arrow, Avro and Excel files as rows of one table. It serves
// `skein load` and SQL. Expand turns the files that a user names into those that hold rows.
//
// Reading has two steps. Inspect looks at a set of files, and decides their columns, their
// types and the layout of each file. Open reads one file by its layout, in any process.
//
// A guess is reported as a notice: with fileInfo.notice during Inspect, and with
// request.notice if only reading reveals it. Both add the file's name. Callers pass
// Dataset.Notices and ReadOptions.Notice to a notice.List, which escapes and bounds them.
// Prefer Inspect: a query sends its notices before its first row.
package reader

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/scalar/casts"
	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
	"skein/internal/files/unpack"
	"skein/internal/files/xlsxtable"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// Dataset is what Inspect found out about a set of files.
type Dataset struct {
	// Schema has the columns of all files, matched by name, in public types. With
	// Options.Table it has those columns of the table that some file has.
	Schema  *arrow.Schema
	Layouts []*Layout       // of each file
	Parts   [][]source.Part // of each file
	Notices []string        // describe guesses that may be wrong
	// Sampled says that only the first Options.PreviewRows rows are known to fit the schema.
	Sampled bool
	// Details has an entry for each column of the schema. It is nil unless Inspect has made the dataset.
	Details []ColumnDetails
}

// ColumnDetails is what the files say of a column besides its SQL type.
type ColumnDetails struct {
	// Uint64 marks a decimal, or a list of them, that the files store as unsigned integers.
	Uint64 bool
	// TimeFormat is the format of an inferred TIME, or "". IrregularTimes says that some values have another one.
	TimeFormat     string
	IrregularTimes bool
	// DateOrder is the order that was detected for dates, or that date_format gives to a text. It may be "".
	DateOrder string
	// Doubts are the notices for a cast of a column that stays text.
	Doubts textcol.Doubts
	// Shape has what Options.Nested adds to a list or a struct.
	Shape arrowtype.Shape
}

// Layout says how to read one file. It is immutable, and can be encoded as JSON.
type Layout struct {
	Format      Format
	Compression string   `json:",omitempty"`
	Columns     []Source // for each column of the dataset's schema
	Conventions textcol.Conventions
	// Member is set for a member of a ZIP archive. Open then also accepts the archive as the file.
	Member *unpack.Entry `json:",omitempty"`
	// These are the ratio and the shares of an unpack.Limit.
	MaxExpansion int64 `json:",omitempty"`
	Shares       int   `json:",omitempty"`
	// These apply to CSV and JSON.
	Encoding string  `json:",omitempty"` // "" to detect it
	Detected string  `json:"-"`          // the encoding of what Inspect has read
	MaxRow   int     `json:",omitempty"`
	SkipBad  bool    `json:",omitempty"` // see SkipBadRows
	Ranges   *Ranges `json:",omitempty"` // needs the gate compat.FileRanges
	// These apply to CSV.
	Dialect   textrows.Dialect `json:",omitzero"`
	Shape     textrows.Shape   `json:",omitzero"`
	Blank     []int            `json:",omitempty"` // fields that belong to no column and must be empty
	empty     bool             // the file has no columns
	guessed   bool             // Inspect has not seen all rows
	continues bool             // the file is a later part of the first one, without a header
	// Numerics reads the wide decimals of a typed file as numerics. It is set for a table that has numerics.
	Numerics bool `json:",omitempty"`
	// Variants reads the variants of a Parquet file as JSON. It needs the gate compat.Variants.
	Variants bool `json:",omitempty"`
	// These apply to JSON.
	Form textrows.JSONForm `json:",omitempty"`
	Rows JSONRows          `json:",omitempty"`
	// Table is set for a workbook that has values. Shape then has its width.
	Table *xlsxtable.Table `json:",omitempty"`
}

// limit returns the limit on the file's expansion.
func (l *Layout) limit() unpack.Limit {
	return unpack.Limit{Ratio: l.MaxExpansion, Shares: l.Shares, Option: l.Conventions.Syntax.Option(expansionOption, "")}
}

// stored returns the size that the limit refers to. Two compressions do not multiply it.
func (l *Layout) stored(f source.File) int64 {
	if l.Member != nil {
		return l.Member.Stored
	}
	return f.Size()
}

// Source says where a file has the values of a column.
type Source struct {
	// Field is the column's position in the file, or -1 if the file lacks it.
	Field int
	Key   string `json:",omitempty"` // in a JSON record
	// Partition is the value of all rows, from the file's path. Field is -1.
	Partition *string          `json:",omitempty"`
	Spelling  textcol.Spelling `json:",omitzero"`
	// The constraints of a table's column.
	NotNull   bool `json:",omitempty"`
	MaxLength int  `json:",omitempty"`
	// PlainNumeric refuses the values that would be rounded. It needs the gate compat.NumericChecks.
	PlainNumeric bool `json:",omitempty"`
	// Checked says that the column has bad values, whose rows are skipped even if the column is not read.
	Checked bool `json:",omitempty"`

	storesText  bool             // a typed file has text where the column has dates
	guessedFrom *textcol.Profile // the values that Inspect has seen, if it has not seen all
}

// ErrWrongGuess says that the rows must be read again, after an Inspect without Options.Guess.
var ErrWrongGuess = errors.New("later rows differ from those that the types were inferred from")

// ReadOptions select what Open reads.
type ReadOptions struct {
	Parts       []int // nil for all; Ranges must be consecutive
	Columns     []int // ordinals in the schema; nil for all
	Parallelism int   // goroutines that may decode; 0 and 1 start none
	// Reject is called for each bad row in file order, and the row is skipped. If it is nil, a bad row is an error.
	Reject func(Rejected) error
	// Notice receives the guesses that only reading reveals. It may be nil. Those of Ranges need SumNotices.
	Notice func(string)
	Footer *Footer // may be nil
}

// Rejected is a row that cannot be read.
type Rejected struct {
	File   string
	Line   int64  // from 1; the number of the row in a Parquet, Arrow or Avro file, or in a sheet
	Column string // "" if the row as a whole is bad
	Err    *sqlstate.Error
	// Text is the row as the file has it, as JSON for those formats, or as CSV for a sheet. It is valid only
	// during the call.
	Text []byte
}

// Open returns the rows of a file. schema and l are those of its Dataset. Errors name the
// file.
func Open(ctx context.Context, f source.File, schema *arrow.Schema, l *Layout, o ReadOptions) (source.Batches, error) {
	if l.Member != nil {
		f = &unpack.Member{Archive: Container(f), Entry: *l.Member}
		o.Footer = nil
		if len(o.Parts) > 0 {
			o.Parts = nil // Its one part is all its row groups.
		}
	}
	r, err := newRequest(f, schema, l, o)
	if err != nil {
		return nil, err
	}
	var rows source.Batches
	release := hold(f)
	switch l.Format {
	case CSV, JSON:
		rows, err = openText(ctx, r)
	case XLSX:
		rows, err = openWorkbook(ctx, r)
	case Parquet, Arrow, Avro:
		rows, err = openTyped(ctx, r)
	case Text, Blob, Names:
		rows, err = openWhole(ctx, r)
	default:
		err = sqlstate.New(sqlstate.ProtocolViolation, "unknown file format %q", l.Format)
	}
	if err != nil {
		release()
		return nil, inFile(f, err)
	}
	return heldBatches{rows, release}, nil
}

// IsData reports whether a file in a folder may hold rows. Hidden files, checksums and
// markers such as _SUCCESS do not, nor does the lock file of an open workbook.
func IsData(name string) bool {
	base := path.Base(name)
	return !strings.HasPrefix(base, ".") && !strings.HasPrefix(base, "_") && !strings.HasSuffix(base, ".crc") &&
		!strings.HasSuffix(base, "_$folder$") && !(strings.HasPrefix(base, "~$") && extensions[extension(base)] == XLSX)
}

// inFile returns err with a SQLSTATE and the name of its file.
func inFile(f source.File, err error) error {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	e := withState(err, sqlstate.IOError)
	if rest, named := strings.CutPrefix(e.Message, f.Name()); named && strings.IndexAny(rest, ",: ") == 0 {
		return e
	}
	return prefixed(e, "%s", f.Name())
}

// withState returns the error with a SQLSTATE in err's chain, or else gives it one.
func withState(err error, code sqlstate.Code) *sqlstate.Error {
	if e, ok := errors.AsType[*sqlstate.Error](err); ok {
		return e
	}
	return sqlstate.New(code, "%w", err)
}

func prefixed(e *sqlstate.Error, format string, args ...any) *sqlstate.Error {
	out := *e
	out.Message = fmt.Sprintf(format, args...) + ": " + e.Message
	return &out
}

// places returns the check of the values for a column of a type, or nil if it needs none.
func (s Source) places(dt arrow.DataType) *casts.PlacesCheck {
	leaf, _ := coltype.Leaf(dt)
	if d, ok := leaf.(arrow.DecimalType); ok && s.PlainNumeric {
		return &casts.PlacesCheck{Scale: int(d.GetScale())}
	}
	return nil
}
