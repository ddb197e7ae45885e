package command

import (
	"encoding/binary"
	"fmt"

	"skein/internal/base/wire"
	"skein/sqlstate"
)

// Outcome is where a transaction stands after a command.
type Outcome byte

// The outcomes. Aborted and Committed are final. Sealed means that the tablet has no record of the transaction and
// accepts no new ones. Forgotten means that the transaction may have committed earlier, and will not commit from now
// on. Confined means that the command has changed nothing, and may be repeated once the tablet's bounds are lifted.
const (
	Staged    Outcome = 1
	Prepared  Outcome = 2
	Committed Outcome = 3
	Aborted   Outcome = 4
	Sealed    Outcome = 5
	Forgotten Outcome = 6
	Confined  Outcome = 7
)

// String names the outcome in lower case.
func (o Outcome) String() string {
	switch o {
	case Staged:
		return "staged"
	case Prepared:
		return "prepared"
	case Committed:
		return "committed"
	case Aborted:
		return "aborted"
	case Sealed:
		return "sealed"
	case Forgotten:
		return "forgotten"
	case Confined:
		return "confined"
	}
	return fmt.Sprintf("outcome %d", byte(o))
}

// Result is the answer to one command, the same on every replica.
type Result struct {
	Outcome   Outcome
	Timestamp uint64 // of a committed transaction; see also Resolve
	Rows      uint64 // inserted or replaced by a committed transaction
	// Inserted, Replaced and Ignored tell what became of the rows of a
	// committed transaction's segments; a row is replaced when its key existed,
	// before or earlier in the transaction. Deleted counts the rows that its
	// StageDeletes, InlineDelete and Truncate deleted.
	Inserted, Replaced, Ignored, Deleted uint64
	// Err says why a transaction was aborted or a step refused; a refused
	// step leaves the transaction as Outcome says.
	Err *sqlstate.Error
}

// firstResultVersion had no counts but Rows.
const (
	firstResultVersion = 1
	resultVersion      = 2
	// stampedVersion is the version of a stored outcome that has a Stamp.
	stampedVersion = 3
)

// EncodeResult returns the bytes of a result for the way through Raft.
func EncodeResult(r Result) []byte { return r.append([]byte{resultVersion}) }

func (r Result) append(dst []byte) []byte {
	dst = append(dst, byte(r.Outcome))
	for _, n := range []uint64{r.Timestamp, r.Rows, r.Inserted, r.Replaced, r.Ignored, r.Deleted} {
		dst = binary.AppendUvarint(dst, n)
	}
	if r.Err == nil {
		return append(dst, 0)
	}
	dst = append(dst, 1)
	for _, s := range []string{string(r.Err.Code), r.Err.Message, r.Err.Detail, r.Err.Hint} {
		dst = wire.AppendString(dst, s)
	}
	return dst
}

// DecodeResult reverses EncodeResult.
func DecodeResult(b []byte) (Result, error) {
	r := wire.NewReader(b)
	version := r.Byte()
	if r.Err() == nil && (version < firstResultVersion || version > resultVersion) {
		return Result{}, fmt.Errorf("result version %d, this release reads up to %d", version, resultVersion)
	}
	res := readResult(r, version)
	if err := r.Done(); err != nil {
		return Result{}, fmt.Errorf("result: %w", err)
	}
	return res, nil
}

func readResult(r *wire.Reader, version byte) Result {
	res := Result{Outcome: Outcome(r.Byte()), Timestamp: r.Uvarint(), Rows: r.Uvarint()}
	res.Inserted = res.Rows
	if version > firstResultVersion {
		res.Inserted, res.Replaced, res.Ignored, res.Deleted = r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint()
	}
	if r.Byte() == 0 {
		return res
	}
	code := r.Text()
	res.Err = &sqlstate.Error{Code: sqlstate.Code(code), Message: r.Text(), Detail: r.Text(), Hint: r.Text()}
	return res
}

// EncodeFinished returns the record that stores a finished transaction's result.
func EncodeFinished(f FinishedTxn) []byte {
	b := f.Result.append(wire.AppendString([]byte{resultVersion}, f.Txn))
	if f.Stamp != 0 {
		b[0] = stampedVersion
		b = binary.AppendUvarint(b, f.Stamp)
	}
	return b
}

// DecodeFinished reverses EncodeFinished.
func DecodeFinished(value []byte) (FinishedTxn, error) {
	r := wire.NewReader(value)
	version := r.Byte()
	if version < firstResultVersion || version > stampedVersion {
		return FinishedTxn{}, fmt.Errorf("outcome version %d, this release reads up to %d", version, stampedVersion)
	}
	f := FinishedTxn{Txn: r.Text(), Result: readResult(r, version)}
	if version == stampedVersion {
		f.Stamp = r.Uvarint()
	}
	return f, r.Done()
}
