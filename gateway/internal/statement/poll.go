package statement

import (
	"context"
	"regexp"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/audit"
	"skein/gateway/internal/cluster"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
	"skein/sqlstate"
)

// chainID matches the ids that are fit for messages and for the labels of metrics.
var chainID = regexp.MustCompile(`^[\w.-]{1,64}$`)

// PollArchive tells a member of pg_backup what has changed since a moment. A follower polls every few seconds, so the
// query history has no poll, and the audit log only those that are denied or return the whole catalog or a user.
func PollArchive(ctx context.Context, e *Executor, r archiveproto.Request) (*archiveproto.Reply, error) {
	reply, err := pollArchive(ctx, e, r)
	hasUser := func(v archiveproto.Version) bool { return len(v.Users.Changed) > 0 }
	if sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege || err == nil && (reply.Catalog != nil || slices.ContainsFunc(reply.Versions, hasUser)) {
		e.record(ctx, nil, audit.Call, cluster.NewID(), "POLL ARCHIVE", err)
	}
	return reply, err
}

func pollArchive(ctx context.Context, e *Executor, r archiveproto.Request) (*archiveproto.Reply, error) {
	if err := requireArchiving(ctx, e); err != nil {
		return nil, err
	}
	if !chainID.MatchString(r.Follower) || r.Replaces != "" && !chainID.MatchString(r.Replaces) {
		return nil, sqlstate.New(sqlstate.InvalidParameter, "the id of a chain must have 1 to 64 letters, digits, dots, hyphens or underscores")
	}
	if min(r.After, r.Until, r.Archived) < 0 {
		return nil, sqlstate.New(sqlstate.InvalidParameter, "the moments of %s must not be negative", archiveproto.ActionPoll)
	}
	reply, err := cluster.PollArchive(ctx, e.cluster, r)
	if err != nil || reply.Catalog == nil && reply.Versions == nil {
		return reply, err
	}
	return reply, e.sessions.Check(ctx, e.env(nil), func(a metastore.Access) error {
		now := e.cluster.Current().Meta
		if reply.Catalog != nil {
			hideSplits(a, now, reply.Catalog.Tables)
		}
		for _, v := range reply.Versions {
			hideSplits(a, now, v.Tables.Changed)
		}
		return nil
	})
}

func requireArchiving(ctx context.Context, e *Executor) error {
	if err := e.requireBackup(ctx, nil, "archive the cluster's changes"); err != nil {
		return err
	}
	if e.cluster.Current().Version() == 0 { // A gateway that has just started must not take the gate for closed.
		if err := e.cluster.Refresh(ctx, false); err != nil {
			return err
		}
	}
	return e.cluster.RequireGate(compat.Archiving, "archiving")
}

// hideSplits removes the split keys that a role may not read, then or now, from tables that are not shared. It leaves one
// tablet, so that the definition can still be restored.
func hideSplits(a metastore.Access, now *metastore.MetaSnapshot, tables []*catalog.Table) {
	for _, t := range tables {
		if len(t.Tablets) < 2 || len(t.Tablets[0].KeyHigh) == 0 {
			continue
		}
		if current, ok := now.Stored(t.ID); a.WithoutHiddenSplits(t) != t || ok && a.WithoutHiddenSplits(current) != current {
			t.Tablets = []catalog.Tablet{{ID: t.Tablets[0].ID}}
		}
	}
}
