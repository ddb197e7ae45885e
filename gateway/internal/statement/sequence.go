package statement

import (
	"context"

	"skein/catalog"
	"skein/consensus"
	"skein/gateway/internal/cluster"
	"skein/sql/bind"
	"skein/sqlstate"
)

func init() {
	register(handler[*bind.DefineSequence]{kind: "ddl", exec: defineSequence})
	register(handler[*bind.DropSequence]{kind: "ddl", exec: dropSequences})
}

func defineSequence(ctx context.Context, e *Executor, b *bind.DefineSequence) error {
	if b.Sequence == nil {
		return nil
	}
	q := *b.Sequence
	place := catalog.Table{Schema: q.Schema, Temporary: q.Temporary}
	owner, err := e.sessions.AssignOwner(ctx, &place, b.Temporary)
	if err != nil {
		return err
	}
	q.Schema, q.Temporary = place.Schema, place.Temporary
	err = e.cluster.Apply(ctx, consensus.MetaDefineSequence, consensus.DefineSequence{RequestID: cluster.NewID(), Sequence: q, Restart: b.Restart})
	if err != nil && (!b.IfNotExists || sqlstate.CodeOf(err) != sqlstate.DuplicateTable) {
		return err
	}
	return e.sessions.CheckOwner(owner)
}

func dropSequences(ctx context.Context, e *Executor, b *bind.DropSequence) error {
	return e.cluster.Apply(ctx, consensus.MetaDropSequences, consensus.DropSequences{RequestID: cluster.NewID(), IDs: b.IDs, Cascade: b.Cascade})
}
