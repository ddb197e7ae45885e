package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

// ownershipInterval is the time between checks for tables that a user has released in Skein. A write detects a release
// immediately.
const ownershipInterval = 5 * time.Second

// coordinator owns a mirror's position. It decides which tables are mirrored, follows them, and starts their copies.
type coordinator struct {
	*session // of the last attempt that has reached both servers
	want     selection

	recopy     bool      // --recopy is not stored yet
	installing bool      // the last full copy reached its commit, whose outcome may be ambiguous
	streaming  bool      // all tables were copied
	failing    time.Time // the first failure since the last progress

	jobs    []*job
	retries map[string]retry // by the ids of the entries
	repairs *repairWatch

	listing       []listed               // the source's tables as of the last plan
	refused       map[client.Table]error // the new names for which Skein refused a rename
	prunes        int                    // counts the attempts to prune the publication, or is 0 if none is needed
	ownershipTime time.Time
}

// run is one attempt on one pair of connections. It reloads the stored state first, which resolves an ambiguous commit
// of the previous attempt.
func (c *coordinator) run(ctx context.Context, s *session) error {
	if err := s.own(ctx); err != nil {
		return err
	}
	c.session = s
	defer c.stopJobs()
	state := &c.target.state
	if c.Once && c.installing && state.Copied { // The commit of the last attempt has succeeded.
		return nil
	}
	c.streaming = state.position != 0 && !state.Copying && !c.recopy
	if c.streaming {
		c.metrics.applied(state.position, state.current)
	}
	if err := c.start(ctx); err != nil {
		return err
	}
	for {
		err := c.plan(ctx)
		switch {
		case err != nil:
		case state.Copying:
			c.streaming = false
			if err = c.copyAll(ctx); err == nil && c.Once {
				return nil
			}
		default:
			c.streaming = true
			err = c.followAll(ctx)
		}
		if err = c.recover(ctx, err); err == nil {
			err = c.finishJobs(ctx)
		}
		if err != nil {
			return err
		}
	}
}

// start checks the options and the source against the stored state, and decides whether all tables need a copy. It stores nothing.
func (c *coordinator) start(ctx context.Context) error {
	state := &c.target.state
	if !c.target.finalized && (c.want.needsFormat2() || state.Version > 1) {
		return sqlstate.New(sqlstate.ObjectNotInState, "wildcards, --exclude-columns, --publication and mirrors of this release need a newer Skein than 0.3").
			WithHint("Upgrade all nodes, and run skein admin upgrade finalize.")
	}
	// An earlier mirror keeps its decimals, because only a new copy has the digits that they have lost.
	copiesAll := state.ID == "" || c.recopy
	c.want.OwnScales = !c.FixedScale && c.target.format >= ownScalesFormat && (copiesAll || state.Selection.OwnScales)
	if state.ID == "" {
		state.ID, state.NativeTypes, state.current = newID(), c.target.finalized, time.Now()
	}
	state.Copying = state.Copying || c.recopy
	own, err := c.usePublication(ctx, selection{})
	if err != nil {
		return err
	}
	found, err := c.usePublication(ctx, c.want)
	switch {
	case err != nil:
		return err
	case c.want.Publication != "" && !found.publication:
		return sqlstate.New(sqlstate.UndefinedObject, "PostgreSQL has no publication %s", sqllex.QuoteName(c.want.Publication)).WithHint("Create it, or check --publication.")
	case c.want.Publication != "" && !found.complete:
		return sqlstate.New(sqlstate.ObjectNotInState, "the publication %s omits some changes", sqllex.QuoteName(c.want.Publication)).
			WithHint("Set its option publish = 'insert, update, delete, truncate'.")
	case c.Once && (own.publication && own.owner == state.ID || state.position != 0):
		return sqlstate.New(sqlstate.ObjectNotInState, "mirror %s follows its tables, so --once would abandon its slot", c.Name).WithHint("Omit --once, or choose another --name.")
	case c.Once:
		c.resetStream()
		return nil
	case own.foreignSlot || own.publication && own.owner != state.ID || own.slot && (state.revision == 0 || state.Selection.Once):
		return sqlstate.New(sqlstate.DuplicateObject, "PostgreSQL has a slot or publication %s that belongs to another mirror", c.source.slot).
			WithHint("Choose another --name. If that mirror is no longer needed, remove it with --drop.")
	case state.position != 0 && !state.Copying && state.Selection.Publication != c.want.Publication:
		return sqlstate.New(sqlstate.ObjectNotInState, "mirror %s was created with another --publication", c.Name).WithHint("Add --recopy to change it.")
	}
	if err := c.source.checkSettings(ctx); err != nil {
		return err
	}
	if err := c.checkHistory(ctx); err != nil {
		return err
	}
	// State format 1 records only the revision of the whole publication.
	if state.Version == 1 && state.position != 0 && (found.revision != state.Publication || !c.target.finalized && !reflect.DeepEqual(state.Selection, c.want)) {
		for _, e := range state.in(following) {
			c.suspend(e, needsCopy("the publication or the options have changed"))
		}
	}
	return c.target.setMarker(ctx, state.ID)
}

// resetStream discards the position and schedules a copy of all tables. It also clears their OIDs, which may have been
// reused.
func (c *coordinator) resetStream() {
	state := &c.target.state
	for _, e := range state.entries {
		if e.replaceSource(0); e.State != released && (e.State != copied || state.Copying) {
			c.setState(e, copying, "")
		}
	}
	state.position, state.Origin, state.Last, state.Copying = 0, 0, commit{}, true
}

// followAll applies the stream to the up-to-date tables and starts jobs for the others. It runs until a new plan is
// needed.
func (c *coordinator) followAll(ctx context.Context) error {
	state := &c.target.state
	c.metrics.applied(state.position, state.current)
	if err := c.source.awaitRelease(ctx); err != nil {
		return err
	}
	if _, err := c.checkSlot(ctx); err != nil {
		return err
	}
	if err := c.checkAnyLeft(); err != nil {
		return err
	}
	if err := c.startJobs(ctx); err != nil {
		return err
	}
	stream, err := c.source.Replicate(ctx, c.source.slot)
	if err != nil {
		return err
	}
	defer stream.Close()
	if err := stream.EnableFailover(ctx); err != nil {
		return err
	}
	f, err := c.startFollower(ctx, stream, state.in(following), noEnd)
	if err != nil {
		return err
	}
	if _, err := c.checkSlot(ctx); err != nil { // Another client could have advanced the slot until the stream acquired it.
		return err
	}
	f.sweep = newSweep(state.where(func(e *entry) bool { return e.State == following || e.Unsupported != nil }), c.checkListing)
	f.repairs = c.repairs
	c.logf("following %d tables from position %s", len(state.in(following)), state.position)
	c.metrics.setTables(state.entries)
	c.metrics.connected.Set(1)
	defer c.metrics.connected.Set(0)
	err = f.run(ctx, func() error {
		c.failing = time.Time{}
		c.metrics.applied(state.position, f.receivedTime)
		return c.betweenBatches(ctx)
	})
	if pgsource.Code(err) != "" && !transient(err) {
		_, cause := c.checkSlot(ctx) // checkSlot gives a clearer message.
		return cmp.Or(cause, err)
	}
	return err
}

// checkAnyLeft fails if every table has failed in this process, for a reason other than its definition or invalid text.
func (c *coordinator) checkAnyLeft() error {
	var details []error
	for _, e := range c.target.state.where((*entry).active) {
		if e.State != failed || e.Claim != "" || e.awaitsRepair() || c.retries[e.ID].due.IsZero() {
			return nil
		}
		details = append(details, errors.New(e.Detail))
	}
	if details == nil {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "no table is left to follow: %v", errors.Join(details...)).
		WithHint("Remove the cause, and run the command again. Until then PostgreSQL keeps its WAL for the slot.")
}

// betweenBatches fails with errReplay if the plan has to change.
func (c *coordinator) betweenBatches(ctx context.Context) error {
	if c.jobsNeedAttention() {
		return errReplay
	}
	if c.prunes > 0 {
		if err := c.prune(ctx); err != nil {
			return err
		}
	}
	if !c.target.finalized || time.Since(c.ownershipTime) < ownershipInterval {
		return nil
	}
	c.ownershipTime = time.Now()
	if c.target.format < stateVersion {
		if format, err := c.target.allowedFormat(ctx); err != nil || format > c.target.format {
			return cmp.Or(err, fmt.Errorf("the upgrade of Skein was finalized: %w", errRestart))
		}
	}
	marked, err := c.target.markedTables(ctx)
	if err != nil {
		return err
	}
	for _, e := range c.target.state.in(following, dropped, released) {
		name := c.targetOf(e.Source)
		if e.State == released {
			err = c.target.exec(ctx, "SELECT 1 FROM %s LIMIT 0", quoted(name))
		}
		if undefined(err) || e.State != released && marked[name] == "" {
			return errReplay
		}
	}
	return nil
}

// prune prunes the publication on every fifth call. It rarely waits long for a lock, because that stalls the stream.
func (c *coordinator) prune(ctx context.Context) error {
	wait := shortLockWait
	c.prunes++
	if c.prunes%5 != 2 {
		return nil
	} else if c.prunes%50 == 7 {
		wait = longLockWait
	}
	done, err := c.source.prune(ctx, oidsOf(c.target.state.where((*entry).active)), wait)
	if done && !slices.ContainsFunc(c.target.state.behind(), (*entry).active) { // The sweep skips tables that are behind.
		c.prunes = 0
	}
	return err
}

// checkListing fails with errReplay if tables were created, dropped or renamed.
func (c *coordinator) checkListing(ctx context.Context) error {
	listing, err := c.source.list(ctx, c.want, c.target.state.entries)
	if err == nil && !slices.Equal(listing, c.listing) {
		return errReplay
	}
	if err == nil {
		err = c.source.checkSettings(ctx)
	}
	return err
}
