package gateway

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto/pb"
	"skein/sql"
	"skein/sql/bind"
	"skein/sqlstate"
)

// alterTable runs ALTER TABLE: one step of the meta group. Rows are not
// touched; workers give old ones the default of a new column when they read
// them. SET (replicas) also waits for the workers to add or remove replicas.
func (s *sqlService) alterTable(ctx context.Context, b *sql.AlterTable) error {
	in, err := s.scope(ctx)
	if err != nil {
		return err
	}
	t, err := s.target(ctx, in, b.Name.Schema, b.Name.Name)
	if err != nil {
		if b.IfExists && sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
			return nil
		}
		return err
	}
	request := consensus.AlterTable{RequestID: newID(), ID: t.ID}
	for _, a := range b.Actions {
		kind, err := alterKind(a.Kind)
		if err != nil {
			return err
		}
		request.Actions = append(request.Actions, consensus.AlterAction{
			Kind: kind, Name: a.Name, NewName: a.NewName, Column: a.Column, Quiet: a.Quiet, On: a.On, Replicas: a.Replicas,
		})
	}
	var reply consensus.TableReply
	if err := s.gw.directory.meta(ctx, consensus.MetaAlterTable, request, &reply); err != nil {
		return err
	}
	if err := s.gw.directory.waitVersion(ctx, reply.Version); err != nil {
		return err
	}
	if !slices.ContainsFunc(b.Actions, func(a bind.AlterAction) bool { return a.Kind == bind.SetReplicas }) {
		return nil
	}
	if err = s.gw.directory.awaitReplicas(ctx, reply.Table); err != nil && ctx.Err() != nil {
		return afterCommit(err)
	}
	return err
}

// awaitReplicas waits until every tablet has as many replicas as its table asks for.
func (d *directory) awaitReplicas(ctx context.Context, t *catalog.Table) error {
	defer d.Kick()
	return d.await(ctx, func(meta *consensus.MetaSnapshot) (bool, error) {
		now, ok := meta.Table(t.ID)
		switch {
		case !ok:
			return true, sqlstate.New(sqlstate.UndefinedTable, "table %s was dropped while its replicas were changed", t.QualifiedName())
		case now.Replicas != t.Replicas:
			return true, sqlstate.New(sqlstate.ObjectNotInState, "another statement has set the replicas of table %s to %d", t.QualifiedName(), now.Replicas)
		}
		if now.Replicas >= 3 && d.votersPending(meta) {
			return false, nil
		}
		return !slices.ContainsFunc(now.Tablets, func(tablet catalog.Tablet) bool {
			move, moving := meta.Move(tablet.ID)
			return len(tablet.Replicas) != now.Replicas || moving && move.Resizes()
		}), nil
	})
}

// votersPending reports whether reachable workers are about to give the meta
// group three voters. Until then the cluster cannot lose its first worker.
func (d *directory) votersPending(meta *consensus.MetaSnapshot) bool {
	away, voters, eligible := d.Current().unreachable(), 0, 0
	for _, n := range meta.InUse() {
		if n.Voter {
			voters++
		} else if n.Status() == consensus.NodeActive && !slices.Contains(away, n.ID) {
			eligible++
		}
	}
	return voters < 3 && voters+eligible >= 3 && meta.SettingInt(consensus.SettingMetaVoters) >= 3
}

func alterKind(k bind.AlterKind) (consensus.AlterKind, error) {
	switch k {
	case bind.AddColumn:
		return consensus.AlterAddColumn, nil
	case bind.DropColumn:
		return consensus.AlterDropColumn, nil
	case bind.RenameColumn:
		return consensus.AlterRenameColumn, nil
	case bind.RenameTable:
		return consensus.AlterRenameTable, nil
	case bind.SetSchema:
		return consensus.AlterSetSchema, nil
	case bind.SetAutoSplit:
		return consensus.AlterAutoSplit, nil
	case bind.SetReplicas:
		return consensus.AlterReplicas, nil
	}
	return "", sqlstate.New(sqlstate.InternalError, "no way to %s", k)
}

// truncate runs TRUNCATE: a transaction for each table, over all its tablets.
func (s *sqlService) truncate(ctx context.Context, b *sql.Truncate) error {
	for _, t := range b.Tables {
		for attempt := 1; ; attempt++ {
			err := s.gw.truncateTable(ctx, t)
			if err == nil {
				break
			}
			if attempt == changeAttempts || ctx.Err() != nil || (sqlstate.CodeOf(err) != sqlstate.SerializationFailure && !unplanned(err)) {
				return causeOf(ctx, err)
			}
			if !unplanned(err) {
				sleep(ctx, jitter(changePause<<attempt))
				continue
			}
			if rerr := s.gw.directory.recover(ctx, attempt, err); rerr != nil {
				return rerr
			}
			if now, ok := s.gw.directory.Current().tableByID(t.ID); ok {
				t = now // its tablets are others
			}
		}
	}
	s.gw.directory.Kick()
	return nil
}

func (g *Server) truncateTable(ctx context.Context, t *catalog.Table) error {
	w, err := g.newTableWriter(g.directory.Current(), t)
	if err != nil {
		return err
	}
	if t.Keyless() { // no tablet reports that others were added beside it
		w.beforeCommit = func(ctx context.Context) error {
			now, err := g.directory.latestTable(ctx, t)
			if err == nil && now.Layout != t.Layout {
				err = tabletsChanged(t)
			}
			return err
		}
	}
	w.keep(ctx)
	defer w.alive.end()
	var parts []*writePart
	for i := range t.Tablets {
		p := w.part(i)
		p.result = &pb.WriteResult{}
		if p.addr, err = g.workers.place(w.snap, p.tablet); err == nil {
			_, err = g.transact(ctx, w.snap, &pb.TransactRequest{
				Step: pb.TransactRequest_TRUNCATE, TransactionId: w.txn, TabletId: uint64(p.tablet),
			})
		}
		if err != nil {
			w.Abort()
			return err
		}
		parts = append(parts, p)
	}
	if err := w.decide(ctx, parts); err != nil {
		return err
	}
	// A single tablet is not prepared, so a write may have added tablets and
	// committed since the check. The caller then truncates those too.
	if len(parts) == 1 && w.beforeCommit != nil {
		if err := w.beforeCommit(ctx); unplanned(err) {
			return err
		}
	}
	return nil
}
