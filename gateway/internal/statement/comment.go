package statement

import (
	"context"

	"skein/consensus"
	"skein/gateway/internal/cluster"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.Comment]{kind: "ddl", exec: setComment})
}

func setComment(ctx context.Context, e *Executor, b *bind.Comment) error {
	return e.cluster.Apply(ctx, consensus.MetaComment, consensus.Comment{
		RequestID: cluster.NewID(), Schema: b.Schema, Relation: b.Relation, Column: b.Column,
		Constraint: b.Constraint, Sequence: b.Sequence, Text: b.Text,
	})
}
