package define

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sqlstate"
)

// undropWithKeys commits an UNDROP together with its foreign keys. The meta group refuses the command, and lists the
// keys, until a request states that all of them were checked while their other tables were locked.
func (e *Executor) undropWithKeys(ctx context.Context, env txn.Env, access metastore.Access, request metastore.UndropTable) (reply metastore.TableReply, err error) {
	var keys []metastore.ChildKey
	commit := func(ctx context.Context, checked *metastore.CheckedKeys) error {
		request.Checked = checked
		answer, err := e.cluster.Decide(ctx, request, "the table is back")
		if reply = answer; err != nil || reply.Table != nil {
			return err
		}
		keys = reply.Undropped.Keys
		return cmp.Or(e.cluster.SyncVersion(ctx, reply.Version), errKeysChanged)
	}
	if err := commit(ctx, &metastore.CheckedKeys{}); !errors.Is(err, errKeysChanged) {
		return reply, err
	}
	err = alterRetries.Do(ctx, e.cluster.Pause(env.State, env.Tx), func(retry.Attempt) (bool, error) {
		checked := &metastore.CheckedKeys{}
		var others []catalog.TableID
		for _, k := range keys {
			refusal := mayAddKey(access, e.cluster.Current().Meta, request.ID, k)
			checked.Keys = append(checked.Keys, metastore.CheckedKey{ChildKey: k, Refusal: refusal})
			if refusal == "" {
				others = append(others, k.Other(request.ID))
			}
		}
		sent := false
		_, reopen, err := e.txns.AwaitWriters(ctx, env, txn.Exclusion{Related: others})
		if err != nil {
			return false, err
		}
		defer reopen()
		err = e.ddl.WithParentsLocked(ctx, env, others, func(ctx context.Context, locks *metastore.ParentLocks) error {
			checked.Locks = locks
			if err := e.checkKeys(ctx, env, request.ID, checked); err != nil {
				return err
			}
			sent = true
			return commit(ctx, checked)
		})
		// A table that was dropped or rewritten meanwhile cannot be locked or read. Ask for the current keys.
		if !sent && sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
			err = commit(ctx, &metastore.CheckedKeys{})
		}
		return errors.Is(err, errKeysChanged) || !sent && retry.CanRerun(err), err
	})
	if errors.Is(err, errKeysChanged) {
		err = sqlstate.New(sqlstate.SerializationFailure, "other statements keep changing the tables that share a foreign key with table %s", catalog.QuoteIdent(request.Name)).
			WithHint("The table is still dropped. Run the statement again.")
	}
	return reply, err
}

var (
	errKeysChanged = errors.New("the foreign keys of the table are not those that were checked")
	errOrphan      = errors.New("a row has no parent")
)

// mayAddKey returns why a role may not add a foreign key between a dropped table and another table, or "".
func mayAddKey(access metastore.Access, meta *metastore.MetaSnapshot, retired catalog.TableID, k metastore.ChildKey) (refusal string) {
	other := meta.Relation(k.Other(retired))
	switch {
	case other == nil: // The meta group will not ask for the key.
	case access.Schema(other.Schema, privilege.Usage) != nil:
		return "you lack USAGE on schema " + catalog.QuoteIdent(other.Schema)
	case other.ID == k.Child && access.OwnTable(other) != nil:
		return "you do not own table " + other.QualifiedName()
	case other.ID != k.Child && access.Columns(other, privilege.References, other.Ordinals(k.Key.ParentColumns)...) != nil:
		return "you lack REFERENCES on table " + other.QualifiedName()
	}
	return ""
}

// checkKeys sets the Refusal of each key that the rows of the dropped table and of the locked tables violate.
func (e *Executor) checkKeys(ctx context.Context, env txn.Env, id catalog.TableID, checked *metastore.CheckedKeys) error {
	meta := e.cluster.Current().Meta
	retired, ok := meta.RetiredByID(id)
	if !ok {
		return nil // The meta group refuses the command.
	}
	checked.Ended = retired.At
	if err := e.ddl.AwaitWrites(ctx, retired.Table); err != nil {
		return err
	}
	rows := retired.Table.At(e.cluster.Clock.Now())
	for i := range checked.Keys {
		k := &checked.Keys[i]
		r := catalog.Reference{Key: k.Key, Child: rows, Parent: meta.Relation(k.Other(id))}
		if k.Child != id {
			r.Child, r.Parent = r.Parent, r.Child
		}
		switch {
		case k.Refusal != "" || r.Child == nil || r.Parent == nil:
		case !r.Fits():
			k.Refusal = "its columns, or the key that it references, are gone or have other types"
		case !k.Key.NotValid:
			orphans := constraint.Orphans(r,
				&planner.Scan{Table: r.Child, Alias: r.Child.Name, Projection: r.ChildOrdinals()},
				&planner.Scan{Table: r.Parent, Alias: r.Parent.Name, Projection: r.ParentOrdinals()})
			err := e.dml.Query(ctx, env, orphans, constraint.Read{}, func(b *columnar.Batch) error {
				return batchutil.EachRow(b, func(int) error { return errOrphan })
			})
			if errors.Is(err, errOrphan) {
				k.Refusal = fmt.Sprintf("a row of table %s has no parent in table %s", r.Child.QualifiedName(), r.Parent.QualifiedName())
			} else if err != nil {
				return err
			}
		}
	}
	return nil
}
