package command

import (
	"encoding/binary"
	"math"

	"skein/catalog"
	"skein/internal/base/wire"
)

// These commands move a span, which is a range of row ids, to the bucket or back. They need the gate compat.ColdRows, and
// change no row. One that is late or repeated does nothing, so a proposer learns their effect from the tablet's state.

// Cut changes the row ids across which compaction must not merge.
type Cut struct {
	// DropUpTo removes the cuts at or below it.
	DropUpTo uint64
	// Add then adds one at the tablet's next row id.
	Add bool
}

// ClaimID names a claim. Two leaders may choose the same Number, but not the same Token.
type ClaimID struct{ Number, Token uint64 }

// Claim begins the move of the ids [First, End), and voids the tablet's open claim. Its Number must follow that of the last.
type Claim struct {
	ClaimID
	First, End uint64
	// Object and Size describe the object that is to have the rows. Object is "" if they return from the bucket.
	Object string
	Size   int64
	// Items is how many segment ids the claim needs.
	Items uint32
}

// StageItem stores the next part of one of the open claim's items.
type StageItem struct {
	ClaimID
	Item, Part uint32
	Data       []byte
	// Returns says that the rows return from the bucket, so that the part needs free disk space.
	Returns bool
}

// Offer says that the open claim is staged in full, and names the node that is to verify and install it.
type Offer struct {
	ClaimID
	Parts    uint32 // of all items, to detect a lost one
	Verifier catalog.NodeID
	// Horizon is the proposer's. Its segments may lack the columns that were dropped up to then.
	Horizon uint64
}

// Install ends an offered claim, and makes its items the layout of its ids.
type Install struct{ ClaimID }

// Abandon voids the open claim.
type Abandon struct {
	ClaimID
	Reason string // "" unless its verification has failed
}

// MaxItems bounds Claim.Items.
const MaxItems = 1 << 12

func (Cut) kind() commandKind       { return kindCut }
func (Claim) kind() commandKind     { return kindClaim }
func (StageItem) kind() commandKind { return kindStageItem }
func (Offer) kind() commandKind     { return kindOffer }
func (Install) kind() commandKind   { return kindInstall }
func (Abandon) kind() commandKind   { return kindAbandon }

func (Cut) txn() string     { return "" }
func (ClaimID) txn() string { return "" }

func (k commandKind) movesSpan() bool { return k >= kindCut && k <= kindAbandon }

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

func (c Cut) append(dst []byte) []byte { return appendFlag(appendNumbers(dst, c.DropUpTo), c.Add) }

func (c Claim) append(dst []byte) []byte {
	return wire.AppendString(appendNumbers(dst, c.Number, c.Token, c.First, c.End, uint64(c.Size), uint64(c.Items)), c.Object)
}

func (c StageItem) append(dst []byte) []byte {
	return wire.AppendBytes(appendFlag(appendNumbers(dst, c.Number, c.Token, uint64(c.Item), uint64(c.Part)), c.Returns), c.Data)
}

func (c Offer) append(dst []byte) []byte {
	return appendNumbers(dst, c.Number, c.Token, uint64(c.Parts), uint64(c.Verifier), c.Horizon)
}

func (c Install) append(dst []byte) []byte { return appendNumbers(dst, c.Number, c.Token) }

func (c Abandon) append(dst []byte) []byte {
	return wire.AppendString(appendNumbers(dst, c.Number, c.Token), c.Reason)
}

// readSpanCommand reads a command of a kind that movesSpan.
func readSpanCommand(r *wire.Reader, kind commandKind) Command {
	r.Uint64() // the epoch
	if kind == kindCut {
		return Cut{DropUpTo: r.Uvarint(), Add: r.Byte() == 1}
	}
	id := ClaimID{Number: r.Uvarint(), Token: r.Uvarint()}
	switch kind {
	case kindClaim:
		return Claim{ClaimID: id, First: r.Uvarint(), End: r.Uvarint(), Size: int64(r.Uvarint()), Items: uint32(r.Count(MaxItems)), Object: r.Text()}
	case kindStageItem:
		return StageItem{ClaimID: id, Item: uint32(r.Count(MaxItems)), Part: uint32(r.Count(MaxParts)), Returns: r.Byte() == 1, Data: r.Bytes()}
	case kindOffer:
		return Offer{ClaimID: id, Parts: uint32(r.Count(math.MaxInt32)), Verifier: catalog.NodeID(r.Uvarint()), Horizon: r.Uvarint()}
	case kindInstall:
		return Install{id}
	}
	return Abandon{ClaimID: id, Reason: r.Text()}
}
