package command

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/wire"
	"skein/internal/types/rowid"
)

// Command is an entry of a tablet's Raft log. Begin, Stage, StageDelete, Truncate, Absorb, Prepare, InlinePrepare,
// Commit, Abort, Resolve and Adopt are steps of a transaction. Their Txn is a unique id that the coordinator chose, and they are
// idempotent. Hold, Seal, Fence, Confine, Lift, AddMarks, Release, Checksum and the commands of span.go belong to no transaction.
//
// A transaction first applies its Truncate and StageDeletes, and then inserts its segments by sequence number, all at
// one timestamp.
type Command interface {
	kind() commandKind
	txn() string
	append(dst []byte) []byte
}

// TxnOf returns the id of a command's transaction. It returns "" for a command without one.
func TxnOf(c Command) string { return c.txn() }

// ConflictMode says what becomes of an incoming row whose primary key exists.
// On a table without a key all modes are the same.
type ConflictMode byte

// The modes. Keys are compared with the rows committed before, less those that
// the transaction deletes, and with the transaction's earlier rows.
const (
	// OnConflictError aborts the transaction with error 23505.
	OnConflictError ConflictMode = 0
	// OnConflictIgnore leaves the incoming row out: of equal keys in one
	// transaction the first stays.
	OnConflictIgnore ConflictMode = 1
	// OnConflictReplace deletes the existing row: of equal keys in one
	// transaction the last stays.
	OnConflictReplace ConflictMode = 2
)

// Stage stores one part of one segment of a transaction. The parts of a
// segment and the segments of a transaction may come in any order.
type Stage struct {
	Txn   string
	Seq   uint32 // segment, numbered from 0
	Part  uint32 // of Parts
	Parts uint32
	Data  []byte // Segment.Parts()[Part]
	// OnConflict applies to the whole segment, and must be the same in all its parts.
	OnConflict ConflictMode
	// Patch, unless it is empty, says that the segment has only the changed columns of rows that the
	// transaction deletes, and describes those rows. All parts must have the same. See package patch.
	Patch []byte
}

// StageDelete stores a list of rows that the transaction deletes. A row that
// another transaction has deleted, or is prepared to delete, by the time of the
// Prepare or Commit aborts the transaction with error 40001. Naming a row twice
// within a transaction is fine.
type StageDelete struct {
	Txn string
	Seq uint32 // list, numbered from 0; segments have numbers of their own
	// Snapshot is the timestamp at which the rows were read.
	Snapshot uint64
	// Rows are RowIDs, at most MaxDeleteRows; ascending ones encode smallest.
	Rows []uint64
	// Set, unless it is empty, takes the place of Rows. It is a result of rowid.Pieces.
	Set []byte
}

// Truncate deletes all rows, before the transaction's other writes. With a Timestamp, it also commits everything that
// the transaction has staged. Otherwise a Prepare or Commit follows. It aborts with error 40001 if another transaction
// is prepared on the tablet. While it is prepared itself, other transactions abort.
type Truncate struct {
	Txn       string
	Timestamp uint64
	Bounds
}

// Prepare checks the staged rows' keys and promises to commit: until its
// outcome is known the transaction holds its keys and the rows it deletes.
type Prepare struct {
	Txn      string
	Segments uint32 // staged, to detect a lost one
	// Primary is the tablet whose Commit decides the transaction.
	Primary catalog.TabletID
	// Floor is a timestamp that the commit timestamp will exceed, 0 if
	// unknown: readers at or below it need not wait for the outcome.
	Floor uint64
	// Deletes is how many StageDelete lists are staged, to detect a lost one.
	Deletes uint32
	Bounds
	// Epoch is the write epoch of the table that the rows were checked against. See Fence.
	Epoch uint64
	// Since is as in Commit. A Prepare that is too old aborts the transaction.
	Since uint64
}

// Commit makes the rows visible to reads at Timestamp and later. For an unprepared transaction it is a one-phase
// commit, which first runs the checks of Prepare.
type Commit struct {
	Txn       string
	Segments  uint32 // staged, Inline not counted
	Timestamp uint64
	// Inline, when not empty, is the only part of one more segment, the last
	// of the transaction.
	Inline []byte
	// OnConflict applies to the inline segment.
	OnConflict ConflictMode
	// Deletes is how many StageDelete lists are staged, InlineDelete not
	// counted. It is not looked at when the transaction is prepared.
	Deletes uint32
	// InlineDelete are RowIDs of further rows to delete. It must be empty when
	// the transaction is prepared, as must Inline.
	InlineDelete []uint64
	Bounds
	// Epoch is as in Prepare. It is ignored when the transaction is prepared.
	Epoch uint64
	// Since is a timestamp from before the first attempt to prepare or commit the transaction.
	// All attempts carry the same one. If the tablet has evicted an outcome of that time or
	// later, it cannot tell a first attempt from a repetition. It then commits only a prepared
	// transaction, and otherwise answers Forgotten. 0 skips this check.
	Since uint64
	// Participants are the other tablets of a prepared transaction. Only the Commit of the
	// primary has them. It leaves a CommitRecord.
	Participants []catalog.TabletID
}

// Abort drops what the transaction staged, prepared or not.
type Abort struct {
	Txn string
	// Since is as in Commit. Without it, the answer Aborted may hide an evicted commit.
	Since uint64
	// Now is the proposer's clock. A Prepare or Commit with a Since up to it is refused
	// even after the abort is evicted.
	Now uint64
}

// Resolve asks the primary for the outcome of a transaction and records an
// abort if there is none yet. On a participant that is not the primary it
// changes nothing for a prepared transaction.
type Resolve struct {
	Txn string
	// Since and Now are as in Abort. A prepared participant needs no Since, because the
	// primary keeps a CommitRecord for it.
	Since, Now uint64
	// Token becomes the Result.Timestamp of an abort that this command records. The caller thus learns whether it was the
	// first to end an id, even if the command is repeated. A token other than 0 needs command version 10.
	Token uint64
}

type commandKind byte

const (
	kindStage       commandKind = 1
	kindPrepare     commandKind = 2
	kindCommit      commandKind = 3
	kindAbort       commandKind = 4
	kindResolve     commandKind = 5
	kindStageDelete commandKind = 6
	kindTruncate    commandKind = 7
	kindHold        commandKind = 8
	kindBegin       commandKind = 9
	kindSeal        commandKind = 10
	kindAdopt       commandKind = 11
	kindFence       commandKind = 12
	kindAbsorb      commandKind = 13
	kindRelease     commandKind = 14

	kindInlinePrepare commandKind = 15
	kindChecksum      commandKind = 16
	kindBatch         commandKind = 17 // not a Command: see JoinBatch

	kindConfine commandKind = 20
	kindLift    commandKind = 21

	kindAddMarks commandKind = 22

	kindCut       commandKind = 23
	kindClaim     commandKind = 24
	kindStageItem commandKind = 25
	kindOffer     commandKind = 26
	kindInstall   commandKind = 27
	kindAbandon   commandKind = 28
)

func (Stage) kind() commandKind       { return kindStage }
func (StageDelete) kind() commandKind { return kindStageDelete }
func (Truncate) kind() commandKind    { return kindTruncate }
func (Prepare) kind() commandKind     { return kindPrepare }
func (Commit) kind() commandKind      { return kindCommit }
func (Abort) kind() commandKind       { return kindAbort }
func (Resolve) kind() commandKind     { return kindResolve }
func (Hold) kind() commandKind        { return kindHold }

func (c Stage) txn() string       { return c.Txn }
func (c StageDelete) txn() string { return c.Txn }
func (c Truncate) txn() string    { return c.Txn }
func (c Prepare) txn() string     { return c.Txn }
func (c Commit) txn() string      { return c.Txn }
func (c Abort) txn() string       { return c.Txn }
func (c Resolve) txn() string     { return c.Txn }
func (c Hold) txn() string        { return "" }

const (
	// firstCommandVersion had no deletes and no conflict modes.
	firstCommandVersion = 1
	// deletesCommandVersion had no bounds of timestamps.
	deletesCommandVersion = 2
	// boundsCommandVersion has no write epoch. Commands without one are still written in it.
	boundsCommandVersion = 3
	// epochCommandVersion has no Absorb and no flags in RowIDs.
	epochCommandVersion = 4
	// absorbCommandVersion has no Bounds.Ordered. The next version has the same fields, and implies it.
	absorbCommandVersion = 5
	// orderedCommandVersion has no trailer and no Release.
	orderedCommandVersion = 6
	// trailerCommandVersion has no StageDelete.Set.
	trailerCommandVersion = 7
	// setCommandVersion has no InlinePrepare, which is the only command of the next version.
	setCommandVersion = 8
	// inlineCommandVersion has no Checksum, Resolve.Token or batches, which are all that the next version has.
	inlineCommandVersion = 9
	// checksumCommandVersion has no Confine, Lift or AddMarks and moves no spans, which are all that the next version has.
	checksumCommandVersion = 10
	commandVersion         = 11
	// MaxDeleteRows bounds the rows of one StageDelete or InlineDelete.
	MaxDeleteRows = 1 << 18
	// maxTxnID bounds the bytes of a transaction id.
	maxTxnID = 256
	// MaxParts is the maximum number of parts in a segment.
	MaxParts = 1 << 12
)

// Encode returns version, kind, fields and a CRC-32C of all of them. It
// refuses commands without a transaction id or with one over 256 bytes, and
// delete lists of more than MaxDeleteRows.
func Encode(c Command) ([]byte, error) {
	if c == nil {
		return nil, fmt.Errorf("encoding a nil command")
	}
	size := 64
	switch c := c.(type) {
	case Stage:
		size += len(c.Data) + len(c.Patch)
	case StageItem:
		size += len(c.Data)
	case StageDelete:
		size += 2*len(c.Rows) + len(c.Set)
	case Commit:
		size += len(c.Inline) + 2*len(c.InlineDelete)
	case InlinePrepare:
		size += 32 + len(c.Segment) + 10*len(c.Rows)
	case Adopt:
		size += len(c.Inline) + 8*(len(c.Times)+len(c.Dead)+len(c.Marks)) + 64*len(c.Finished)
	}
	if err := checkCommand(c); err != nil {
		return nil, fmt.Errorf("encoding a command: %w", err)
	}
	version := versionOf(c)
	b := append(make([]byte, 0, size+len(c.txn())), version, byte(c.kind()))
	if version >= epochCommandVersion {
		b = binary.LittleEndian.AppendUint64(b, epochOf(c))
	}
	if b = c.append(b); version > orderedCommandVersion {
		b = appendTrailer(b, c)
	}
	if version == setCommandVersion {
		b = wire.AppendBytes(b, setOf(c))
	}
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, wire.Castagnoli)), nil
}

// rehearsalPrefix begins an entry behind the gate compat.Rehearsal. An ordinary entry follows it.
var rehearsalPrefix = []byte("\xffrehearsal")

// EncodeIn is Encode in the newest format that the cluster's version allows.
func EncodeIn(cluster compat.Cluster, c Command) ([]byte, error) {
	entry, err := Encode(c)
	if err == nil && cluster.Open(compat.Rehearsal) {
		entry = slices.Concat(rehearsalPrefix, entry)
	}
	return entry, err
}

// unwrap removes the rehearsalPrefix, in a build that knows it.
func unwrap(entry []byte) []byte {
	if compat.Rehearsal.Known() {
		return bytes.TrimPrefix(entry, rehearsalPrefix)
	}
	return entry
}

// versionOf returns the oldest version that can hold a command.
func versionOf(c Command) byte {
	resolve, _ := c.(Resolve)
	switch bounded, ok := c.(interface{ ordered() bool }); {
	case c.kind() == kindConfine || c.kind() == kindLift || c.kind() == kindAddMarks || c.kind().movesSpan():
		return commandVersion
	case c.kind() == kindChecksum || resolve.Token != 0:
		return checksumCommandVersion
	case c.kind() == kindInlinePrepare:
		return inlineCommandVersion
	case len(setOf(c)) > 0:
		return setCommandVersion
	case needsVersion7(c):
		return trailerCommandVersion
	case ok && bounded.ordered():
		return orderedCommandVersion
	case needsVersion5(c):
		return absorbCommandVersion
	case epochOf(c) != 0:
		return epochCommandVersion
	}
	return boundsCommandVersion
}

// setOf returns the Set of a StageDelete. Command version 8 is version 7 followed by it.
func setOf(c Command) []byte {
	d, _ := c.(StageDelete)
	return d.Set
}

// checkCommand bounds what every replica would have to carry.
func checkCommand(c Command) error {
	switch c := c.(type) {
	case Hold, Seal, Fence, Confine, Lift, AddMarks, Checksum, Cut, Claim, StageItem, Offer, Install, Abandon:
		return nil // of no transaction
	case Release:
		if len(c.Txns) > MaxRelease {
			return fmt.Errorf("a release of %d commit records, the bound is %d", len(c.Txns), MaxRelease)
		}
		return nil
	}
	if n := len(c.txn()); n == 0 || n > maxTxnID {
		return fmt.Errorf("a transaction id of %d bytes, the bounds are 1 and %d", n, maxTxnID)
	}
	rows, mode := 0, OnConflictError
	switch c := c.(type) {
	case Stage:
		mode = c.OnConflict
	case StageDelete:
		if rows = len(c.Rows); len(c.Set) > 0 && rows > 0 || len(c.Set) > rowid.MaxPieceBytes {
			return fmt.Errorf("a set of rows to delete of %d bytes, beside a list of %d", len(c.Set), rows)
		}
	case Absorb:
		if len(c.Subtransactions) > rowid.MaxSegments {
			return fmt.Errorf("%d subtransactions, the bound is %d", len(c.Subtransactions), rowid.MaxSegments)
		}
	case Commit:
		rows, mode = len(c.InlineDelete), c.OnConflict
	case InlinePrepare:
		rows, mode = len(c.Rows), c.OnConflict
	}
	if rows > MaxDeleteRows {
		return fmt.Errorf("a list of %d rows to delete, the bound is %d", rows, MaxDeleteRows)
	}
	if mode > OnConflictReplace {
		return fmt.Errorf("unknown conflict mode %d", mode)
	}
	return nil
}

// Decode reverses Encode. Byte fields of the result alias b.
// Damaged bytes, unknown versions and trailing bytes are errors.
func Decode(b []byte) (Command, error) {
	if b = unwrap(b); len(b) < 6 {
		return nil, fmt.Errorf("command of %d bytes", len(b))
	}
	body, sum := b[:len(b)-4], binary.LittleEndian.Uint32(b[len(b)-4:])
	if crc32.Checksum(body, wire.Castagnoli) != sum {
		return nil, fmt.Errorf("command fails its checksum")
	}
	version := body[0]
	if version < firstCommandVersion || version > commandVersion {
		return nil, fmt.Errorf("command version %d, this release reads up to %d", version, commandVersion)
	}
	r := wire.NewReader(body[2:])
	var c Command
	if kind := commandKind(body[1]); version <= setCommandVersion {
		c = readCommand(r, version, kind)
	} else if kind == kindInlinePrepare && version == inlineCommandVersion {
		c = readInlinePrepare(r, version)
	} else if kind == kindChecksum && version == checksumCommandVersion {
		r.Uint64() // the epoch
		c = Checksum{Check: r.Uint64()}
	} else if kind == kindResolve && version == checksumCommandVersion {
		r.Uint64() // the epoch
		c = Resolve{Txn: r.Text(), Token: r.Uint64()}
	} else if (kind == kindConfine || kind == kindLift) && version == commandVersion {
		c = readConfinement(r, kind)
	} else if kind.movesSpan() && version == commandVersion {
		c = readSpanCommand(r, kind)
	} else if kind == kindAddMarks && version == commandVersion {
		r.Uint64() // the epoch
		c = AddMarks{Marks: ReadMarks(r)}
	}
	if c == nil {
		return nil, fmt.Errorf("unknown command kind %d", body[1])
	}
	if version > orderedCommandVersion {
		c = readTrailer(r, c)
	}
	if version == setCommandVersion {
		d, ok := c.(StageDelete)
		d.Set = r.Bytes()
		if !ok || len(d.Set) == 0 {
			return nil, fmt.Errorf("a command of kind %d and version %d has no set of rows", body[1], version)
		}
		c = d
	}
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("command: %w", err)
	}
	if err := checkCommand(c); err != nil {
		return nil, fmt.Errorf("command: %w", err)
	}
	return c, nil
}

// readCommand returns nil for an unknown kind.
func readCommand(r *wire.Reader, version byte, kind commandKind) Command {
	modes := version > firstCommandVersion
	bounds := func() (b Bounds) {
		if version > deletesCommandVersion {
			b = Bounds{Session: r.Uint64(), After: r.Uvarint(), Ordered: version > absorbCommandVersion}
		}
		return b
	}
	var epoch uint64
	if version > boundsCommandVersion {
		epoch = r.Uint64()
	}
	switch kind {
	case kindFence:
		return Fence{Epoch: epoch}
	case kindStage:
		c := Stage{Txn: r.Text(), Seq: r.Uint32(), Part: r.Uint32(), Parts: r.Uint32(), Data: r.Bytes()}
		if modes {
			c.OnConflict = ConflictMode(r.Byte())
		}
		return c
	case kindStageDelete:
		return StageDelete{Txn: r.Text(), Seq: r.Uint32(), Snapshot: r.Uint64(), Rows: ReadRowIDs(r)}
	case kindTruncate:
		return Truncate{Txn: r.Text(), Timestamp: r.Uint64(), Bounds: bounds()}
	case kindPrepare:
		c := Prepare{Txn: r.Text(), Segments: r.Uint32(), Primary: catalog.TabletID(r.Uint64()), Floor: r.Uint64()}
		if modes {
			c.Deletes = r.Uint32()
		}
		c.Bounds, c.Epoch = bounds(), epoch
		return c
	case kindCommit:
		c := Commit{Txn: r.Text(), Segments: r.Uint32(), Timestamp: r.Uint64(), Inline: r.Bytes()}
		if modes {
			c.OnConflict, c.Deletes, c.InlineDelete = ConflictMode(r.Byte()), r.Uint32(), ReadRowIDs(r)
		}
		c.Bounds, c.Epoch = bounds(), epoch
		return c
	case kindAbort:
		return Abort{Txn: r.Text()}
	case kindResolve:
		return Resolve{Txn: r.Text()}
	case kindBegin:
		return Begin{Txn: r.Text()}
	case kindSeal:
		c := Seal{Job: r.Uint64(), Number: r.Uint64(), Timestamp: r.Uint64(), Release: r.Byte() == 1}
		c.Bounds = bounds()
		return c
	case kindAbsorb:
		return readAbsorb(r)
	case kindRelease:
		return readRelease(r)
	case kindAdopt:
		return readAdopt(r)
	case kindHold:
		return Hold{Session: r.Uint64(), Until: r.Uint64(), Closed: r.Uint64(), Release: r.Byte() == 1}
	}
	return nil
}

func (c Stage) append(dst []byte) []byte {
	dst = wire.AppendString(dst, c.Txn)
	dst = binary.LittleEndian.AppendUint32(dst, c.Seq)
	dst = binary.LittleEndian.AppendUint32(dst, c.Part)
	dst = binary.LittleEndian.AppendUint32(dst, c.Parts)
	return append(wire.AppendBytes(dst, c.Data), byte(c.OnConflict))
}

func (c StageDelete) append(dst []byte) []byte {
	dst = wire.AppendString(dst, c.Txn)
	dst = binary.LittleEndian.AppendUint32(dst, c.Seq)
	dst = binary.LittleEndian.AppendUint64(dst, c.Snapshot)
	return AppendRowIDs(dst, c.Rows)
}

func (c Truncate) append(dst []byte) []byte {
	return c.Bounds.append(binary.LittleEndian.AppendUint64(wire.AppendString(dst, c.Txn), c.Timestamp))
}

func (c Prepare) append(dst []byte) []byte {
	dst = wire.AppendString(dst, c.Txn)
	dst = binary.LittleEndian.AppendUint32(dst, c.Segments)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(c.Primary))
	dst = binary.LittleEndian.AppendUint64(dst, c.Floor)
	return c.Bounds.append(binary.LittleEndian.AppendUint32(dst, c.Deletes))
}

func (c Commit) append(dst []byte) []byte {
	dst = wire.AppendString(dst, c.Txn)
	dst = binary.LittleEndian.AppendUint32(dst, c.Segments)
	dst = binary.LittleEndian.AppendUint64(dst, c.Timestamp)
	dst = append(wire.AppendBytes(dst, c.Inline), byte(c.OnConflict))
	dst = binary.LittleEndian.AppendUint32(dst, c.Deletes)
	return c.Bounds.append(AppendRowIDs(dst, c.InlineDelete))
}

func (c Abort) append(dst []byte) []byte { return wire.AppendString(dst, c.Txn) }

func (c Resolve) append(dst []byte) []byte {
	if dst = wire.AppendString(dst, c.Txn); c.Token != 0 {
		dst = binary.LittleEndian.AppendUint64(dst, c.Token)
	}
	return dst
}

// AppendRowIDs appends a delta-encoded list of RowIDs.
func AppendRowIDs(dst []byte, rows []uint64) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(rows)))
	dst = slices.Grow(dst, len(rows))
	last := uint64(0)
	for _, row := range rows {
		if step := row - last; step < 64 { // one byte
			dst = append(dst, byte(step<<1))
		} else {
			dst = binary.AppendVarint(dst, int64(step))
		}
		last = row
	}
	return dst
}

// ReadRowIDs reverses AppendRowIDs. It returns nil for an empty list.
func ReadRowIDs(r *wire.Reader) []uint64 {
	n := r.Count(uint64(r.Len())) // an id takes at least a byte
	if n == 0 {
		return nil
	}
	rows := make([]uint64, n)
	last := uint64(0)
	for i := 0; i < n; {
		short := r.Rest()
		short = short[:min(len(short), n-i)]
		taken := 0
		for ; taken < len(short) && short[taken]&0x81 == 0; taken++ { // a step forward in one byte
			last += uint64(short[taken] >> 1)
			rows[i+taken] = last
		}
		r.Take(uint64(taken))
		if i += taken; i < n {
			last += uint64(r.Varint())
			rows[i], i = last, i+1
		}
	}
	return rows
}
