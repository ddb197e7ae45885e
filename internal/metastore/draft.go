package metastore

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"skein/catalog"
	"skein/internal/metastore/sequences"
)

// The wire names of the requests about draft catalogs.
const (
	// CallExtendDraft is served without a log entry: ExtendDraft -> DraftReply.
	CallExtendDraft = "extend_draft"
	// CmdReserveID takes a ReserveID, and answers a TableReply whose Preview has only a ViewID.
	CmdReserveID = "reserve_id"
)

// ReserveID allocates the id for a change that NeedsID. A repeated request leaves a gap.
type ReserveID struct{}

func (ReserveID) Command() string { return CmdReserveID }

// ExtendDraft checks further changes of an open transaction. A draft is the catalog with the transaction's earlier
// changes. It is only a cache in the memory of the worker that is asked, and the commit does not use it.
type ExtendDraft struct {
	Txn string `json:"txn"`
	// After is the Step that the changes follow, or "" if they are all the changes of the transaction.
	After string `json:"after,omitempty"`
	// Changes have their ids. They may be in Packed instead: see PackChanges.
	Changes []CatalogChange `json:"changes,omitempty"`
	Packed  []byte          `json:"packed,omitempty"`
}

func (ExtendDraft) Command() string { return CallExtendDraft }

// DraftReply is the effect of the changes in an ExtendDraft. ExtendPreview adds it to that of the earlier ones.
type DraftReply struct {
	// Step names the draft with the changes.
	Step string `json:"step,omitempty"`
	// Preview is nil if the worker lacks the draft, or if a commit conflicts with it. The caller then sends all changes.
	Preview *Preview `json:"preview,omitempty"`
	// Touched limits what Preview describes. It is nil if that covers the whole transaction.
	Touched *Touched `json:"touched,omitempty"`
}

// Touched has the sorted keys of the objects that some changes have written. Those that their Preview does not mention
// are as in the committed catalog.
type Touched struct {
	Relations []catalog.TableID    `json:"relations,omitempty"`
	Objects   []catalog.ObjectID   `json:"objects,omitempty"`
	Sequences []catalog.SequenceID `json:"sequences,omitempty"`
	Schemas   []string             `json:"schemas,omitempty"`
	Users     []string             `json:"users,omitempty"`
}

// ExtendPreview returns the effect of all changes of a transaction. before is its result for the earlier ones, or nil.
// The sequences that remain keep their Positions.
func ExtendPreview(before *Preview, r DraftReply) *Preview {
	if before == nil {
		before = &Preview{overlay: &overlay{}}
	}
	p := *r.Preview
	p.overlay, p.Dropped = before.overlay, slices.Sorted(slices.Values(p.Dropped))
	p.Relations = slices.SortedFunc(slices.Values(p.Relations), func(a, b *catalog.Table) int { return cmp.Compare(a.ID, b.ID) })
	p.originals = before.originals
	var maybeGone []catalog.SequenceID
	if t := r.Touched; t != nil {
		relations := amend(before.relations(), relationList.Order, t.Relations, p.relations())
		objects := amend(before.objects(), objectList.Order, t.Objects, p.objects())
		p.Relations, p.Dropped, p.Objects, p.DroppedObjects = relations.Changed, relations.Dropped, objects.Changed, objects.Dropped
		p.Sequences = amend(before.Sequences, sequenceList.Order, t.Sequences, p.Sequences)
		p.Schemas = amend(before.Schemas, schemaList.Order, t.Schemas, p.Schemas)
		p.Users = amend(before.Users, userList, t.Users, p.Users)
		p.Drafts = keyOrder[catalog.TableID]().Patch(before.Drafts, nil, p.Drafts)
		p.ReplacedSchemas = slices.Concat(before.ReplacedSchemas, p.ReplacedSchemas)
		p.StoredKeys, maybeGone = withStoredKeys(before.StoredKeys, p.StoredKeys), t.Sequences
	} else {
		maybeGone = slices.Collect(maps.Keys(before.Positions))
	}
	p.Positions = before.Positions
	if len(maybeGone) > 0 {
		p.Positions = maps.Clone(p.Positions)
	}
	for _, id := range maybeGone {
		if _, remains := sequenceList.Find(p.Sequences.Changed, id); !remains {
			delete(p.Positions, id)
		}
	}
	return &p
}

// NoteRewrites lets the copies that some changes have rewritten tables into keep the committed grants of those tables. p
// is a result of ExtendPreview that is not shared yet.
func NoteRewrites(p *Preview, changes []CatalogChange) {
	for _, c := range changes {
		if c.Alter != nil && c.Copy != 0 && !c.Alter.Restores {
			originals := map[catalog.TableID]catalog.TableID{c.Copy: cmp.Or(p.originals[c.Alter.ID], c.Alter.ID)}
			maps.Copy(originals, p.originals)
			p.originals = originals
		}
	}
}

// withStoredKeys returns the union of two maps, and modifies neither. An absent table has no keys.
func withStoredKeys(all, more map[catalog.TableID][]catalog.ForeignKey) map[catalog.TableID][]catalog.ForeignKey {
	for id, keys := range more {
		if !reflect.DeepEqual(all[id], keys) {
			if all = maps.Clone(all); all == nil {
				return more
			}
			maps.Copy(all, more)
			break
		}
	}
	return all
}

// BeginPosition makes a sequence private to the transaction. p is a result of ExtendPreview that is not shared yet, and
// q is among the sequences of its DraftReply.
func BeginPosition(p *Preview, q *SequenceState) *sequences.Position {
	if len(p.Positions) == 0 {
		p.Positions = map[catalog.SequenceID]*sequences.Position{}
	}
	p.Positions[q.ID] = sequences.NewPosition(q, &p.overlay.moves)
	return p.Positions[q.ID]
}

// PendingMoves returns the changes that bring the sequences of a draft to the Positions of its preview.
func PendingMoves(p *Preview) (moves []CatalogChange) {
	if p.overlay.moves.Load() == 0 {
		return nil
	}
	for _, q := range p.Sequences.Changed {
		if own := p.Positions[q.ID]; own != nil {
			if move := own.MoveFrom(q); move != nil {
				moves = append(moves, CatalogChange{Move: move})
			}
		}
	}
	return moves
}
