package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// unsafeDefiner says why a restored function must not run with the privileges of its owner, or returns "".
func unsafeDefiner(r *restore, o *catalog.Object) string {
	return unsafeAsOwner(r, catalog.TableID(o.ID), o.ACL.OwnerName())
}

// safeRefresh returns the refresh options of a restored view. It leaves out a schedule that would run the query, unasked,
// with other privileges than it had, or that would overwrite the rows of a rescued copy.
func safeRefresh(r *restore, v *catalog.Table) *catalog.RefreshOptions {
	o := v.View.Refresh
	if o == nil || o.Every == 0 {
		return o
	}
	why := unsafeAsOwner(r, v.ID, v.ACL.OwnerName())
	if r.Into != "" {
		why = "a refresh would replace the restored rows"
	}
	if why == "" {
		return o
	}
	r.note("refresh_every = '%v' of %s is left out, because %s", o.Every, described(v), why)
	paused := *o
	paused.Every = 0
	if !paused.InPlace() && !r.target.Compatibility.Open(compat.DashboardViews) {
		r.note("refresh_time_zone of %s is left out with it, because the cluster's upgrade is not finalized", described(v))
		return nil
	}
	return &paused
}

// recheckOwners fails if a staged SECURITY DEFINER function or schedule has become unsafe since the restore began.
func recheckOwners(ctx context.Context, r *restore) error {
	owners := map[catalog.TableID]string{}
	for _, o := range r.objects {
		if o.IsDefiner() {
			owners[catalog.TableID(o.ID)] = o.ACL.OwnerName()
		}
	}
	for _, v := range r.views {
		if o := v.View.Refresh; o != nil && o.Every != 0 && r.Into == "" {
			owners[v.ID] = v.ACL.OwnerName()
		}
	}
	if len(owners) == 0 {
		return nil
	}
	now := &restore{Options: r.Options, selection: r.selection}
	if err := r.inSession(ctx, func(c *client.Client) (err error) { now.target, err = dumpCatalog(ctx, c); return err }); err != nil {
		return err
	}
	metastore.Index(now.target, nil)
	for _, id := range slices.Sorted(maps.Keys(owners)) {
		if why := unsafeAsOwner(now, id, owners[id]); why != "" && unsafeAsOwner(r, id, owners[id]) == "" {
			return sqlstate.New(sqlstate.ObjectNotInState, "%s may no longer run as its owner, because %s", describedMember(r.source, id), why).
				WithHint("That has changed during the restore. Run it again, and it leaves out SECURITY DEFINER or refresh_every.")
		}
	}
	return nil
}

// unsafeAsOwner is unsafeDefiner for a function or a view.
func unsafeAsOwner(r *restore, member catalog.TableID, owner string) string {
	if !keepsPowers(r, owner) {
		return fmt.Sprintf("its owner %q is missing here, or has gained SUPERUSER or BYPASSRLS", owner)
	}
	seen := map[catalog.TableID]bool{}
	for queue := []catalog.TableID{member}; len(queue) > 0; queue = queue[1:] {
		id := queue[0]
		if seen[id] {
			continue
		}
		seen[id], queue = true, append(queue, needs(r.source, id)...)
		if len(r.Tables) > 0 && isUnresolved(r.source.Object(catalog.ObjectID(id))) {
			return "the backup does not record what it reads"
		}
		if t := r.source.Relation(id); t != nil && r.placed[id] != nil {
			queue = append(queue, policyNeeds(t)...)
		} else if t != nil {
			if now := relationNamed(r.target, t.Schema, t.Name); now != nil && !trustsOwner(r, t.ACL, now.ACL) {
				return "it reads " + described(now) + ", which has another owner here"
			}
		}
	}
	return ""
}

func isUnresolved(o *catalog.Object) bool {
	return o != nil && o.Function != nil && (o.Function.Unresolved || o.IsRoutine())
}

// keepsPowers reports whether the cluster has a role after the restore, with no attribute that it lacks in the backup.
func keepsPowers(r *restore, role string) bool {
	was, _ := r.source.User(role)
	now, _ := r.target.User(role)
	return r.hasRole(role) && (was.Superuser || !now.Superuser && (was.BypassRLS || !now.BypassRLS))
}

// trustsOwner reports whether an object of the target belongs to its owner in the backup, or to a superuser.
func trustsOwner(r *restore, was, now *privilege.ACL) bool {
	return was.OwnerName() == now.OwnerName() || r.target.AccessOf(now.OwnerName()).Superuser
}

// mayReuse reports whether a function of the target may stand for the backup's function o. Beneath a SECURITY DEFINER
// function or a live default, its owner would decide what runs with the privileges of other roles.
func mayReuse(r *restore, existing, o *catalog.Object) bool {
	if existing.IsDefiner() == o.IsDefiner() && trustsOwner(r, o.ACL, existing.ACL) {
		return true
	}
	source := r.manifest.Catalog // The selection is not made yet.
	return !existing.IsDefiner() && !slices.ContainsFunc(source.Objects, (*catalog.Object).IsDefiner) &&
		!slices.ContainsFunc(source.Tables, func(t *catalog.Table) bool { return defaultNeeds(t) != nil })
}
