package txn

import (
	"context"
	"encoding/json"
	"fmt"

	"skein/internal/metastore"
	"skein/sqlstate"
)

// draft is the effect of a transaction's catalog changes up to some point. The zero value stands for none.
type draft struct {
	preview *metastore.Preview
	step    string // by which a worker may still know it, or ""
	bytes   int    // of the changes' JSON
}

func (c *CatalogChanges) lastDraft() draft {
	if n := len(c.definitions); n > 0 {
		return c.definitions[n-1].draft
	}
	return draft{}
}

// extend has the meta group check further changes, of which only the last may need an id. It returns the draft with
// them, and a preview of at least their effect.
func (c *CatalogChanges) extend(ctx context.Context, changes []metastore.CatalogChange) (draft, *metastore.Preview, error) {
	encoded, err := json.Marshal(changes)
	if err != nil {
		return draft{}, nil, fmt.Errorf("encoding a definition: %w", err)
	}
	last := c.lastDraft()
	var reply metastore.DraftReply
	switch {
	case len(encoded) > metastore.MaxDefinitionBytes && len(changes) == 1:
		err = sqlstate.New(sqlstate.ProgramLimitExceeded, "the definition takes %d bytes, at most %d are possible", len(encoded), metastore.MaxDefinitionBytes)
	case last.bytes+len(encoded) > metastore.MaxChangeBytes:
		err = metastore.TooManyChanges()
	default:
		reply, err = c.extendOnWorker(ctx, last, changes)
	}
	if err != nil {
		return draft{}, nil, err
	}
	next := metastore.ExtendPreview(last.preview, reply)
	metastore.NoteRewrites(next, changes)
	return draft{next, reply.Step, last.bytes + len(encoded)}, reply.Preview, nil
}

// extendOnWorker sends only the new changes, unless the worker cannot continue the last draft.
func (c *CatalogChanges) extendOnWorker(ctx context.Context, last draft, changes []metastore.CatalogChange) (reply metastore.DraftReply, err error) {
	change := &changes[len(changes)-1]
	if change.NeedsID() {
		var reserved metastore.TableReply
		if err := c.manager.cluster.Meta(ctx, metastore.ReserveID{}, &reserved); err != nil {
			return reply, err
		}
		change.ViewID = reserved.Preview.ViewID
	}
	if last.step != "" {
		reply, err = c.send(ctx, last.step, append(metastore.PendingMoves(last.preview), changes...))
	}
	if err == nil && reply.Preview == nil {
		reply, err = c.send(ctx, "", append(c.list(), changes...))
	}
	if err == nil {
		reply.Preview.ViewID = change.ViewID
	}
	return reply, err
}

func (c *CatalogChanges) send(ctx context.Context, after string, changes []metastore.CatalogChange) (reply metastore.DraftReply, err error) {
	request := metastore.ExtendDraft{Txn: c.id, After: after}
	request.Changes, request.Packed, err = metastore.PackChanges(changes)
	if err == nil {
		err = c.manager.cluster.Meta(ctx, request, &reply)
	}
	return reply, err
}
