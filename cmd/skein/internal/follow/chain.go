package follow

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backup"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/base/sqllex"
	"skein/internal/proto/archiveproto"
	"skein/sqlstate"
)

const vanished = "WARNING: the archive has vanished from the location; check that its volume is mounted"

// chain is what the follower knows of the log's end.
type chain struct {
	log  *archive.Log
	tail archive.Tail
	// published is end() for other goroutines.
	published atomic.Int64
	// stale asks for a look at the log's end, and suspect for a survey of the whole log.
	stale, suspect bool

	// cluster and fingerprint are the follower's own. joined says that the log has had them too.
	cluster, fingerprint string
	joined               bool
	// successor is the text of the location's successor file, and overruled is that at the follower's last record.
	successor, overruled string
	// lost is why the cluster cannot continue from tail, or "".
	lost string
	// candidate is a chain that is registered in the cluster, but is not yet known to be in the log.
	candidate string

	// standby says that another follower wrote the last record, which was first seen at moved.
	standby bool
	moved   time.Time
}

// end returns the last moment of the log, or 0.
func (c *chain) end() int64 {
	if c.tail.Last == nil {
		return 0
	}
	return c.tail.Last.UpTo
}

func (c *chain) isOwn(h *archive.Header) bool {
	return h != nil && h.Cluster == c.cluster && h.Fingerprint == c.fingerprint
}

// broken returns why a new chain must start, or "".
func (c *chain) broken() string {
	switch last := c.tail.Last; {
	case last == nil && c.tail.Cluster == "" && c.joined: // No record can be read.
		return vanished
	case last == nil && c.tail.Next <= 1:
		return "the location has no archive"
	case last == nil:
		return "the last record is missing or damaged, or in cold storage"
	case last.Cluster != c.cluster:
		return "this cluster has taken over the location"
	case last.Fingerprint != c.fingerprint:
		return "--encrypt-to or --exclude has changed"
	}
	return c.lost
}

// openChain finds the log's end, and refuses a wrong location or selection before anything changes.
func (f *follower) openChain(ctx context.Context, exclude []backup.Pattern) error {
	c := &f.chain
	c.log, c.cluster = archive.Open(f.store), *f.source.cluster
	if err := backup.CheckLocation(ctx, f.Backup, c.cluster); err != nil {
		return err
	}
	tail, err := c.log.Tail(ctx)
	if err != nil {
		return err
	}
	// A chain goes on after the drop of a table that it excludes by name.
	c.fingerprint = fingerprint(f.Backup)
	if !c.isOwn(tail.Last) {
		if err := f.patiently(ctx, func() error { return backup.CheckSelection(ctx, f.source.session, exclude) }); err != nil {
			return err
		}
	}
	f.setTail(tail)
	return c.log.CheckExclusive(ctx)
}

// fingerprint returns a digest of the settings that may not change within a chain.
func fingerprint(o backup.Options) string {
	var patterns []string
	for _, p := range o.Exclude {
		patterns = append(patterns, p.Canonical())
	}
	slices.Sort(patterns)
	return o.Keys.Digest(fmt.Sprintf("%q", slices.Compact(patterns)))
}

// checkOwner ends the follower if the location belongs to another cluster.
func (f *follower) checkOwner(ctx context.Context) error {
	err := backup.CheckLocation(ctx, f.Backup, f.chain.cluster)
	if sqlstate.CodeOf(err) == sqlstate.ObjectInUse || errors.Is(err, backupstore.ErrEncrypted) {
		return fatal{err}
	}
	return err
}

// checkSuccessor is checkOwner at the cost of one small read. The owner can change only after a restore has named a
// successor, and before this cluster's next record.
func (f *follower) checkSuccessor(ctx context.Context) error {
	text, err := f.store.Read(ctx, backup.SuccessorName)
	if backupstore.IsCold(err) { // A restore that names a successor writes the file anew.
		text = []byte("cold")
	} else if err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedFile {
		return err
	}
	f.chain.successor = string(text)
	if f.chain.successor == f.chain.overruled {
		return nil
	}
	return f.checkOwner(ctx)
}

// awaitsRival reports whether a follower with other settings may still run. Two that replaced each other's chains at
// every restart would never finish a base backup.
func (f *follower) awaitsRival() bool {
	c, last := &f.chain, f.chain.tail.Last
	if last == nil || last.Final || last.Cluster != c.cluster || last.Fingerprint == c.fingerprint {
		return false
	}
	// The age of the last record proves nothing: a follower that catches up writes old moments.
	return time.Since(c.moved) < 2*idleRecordEvery+f.Interval
}

// refreshTail reads the log's end, if there is a reason to think that it has changed.
func (f *follower) refreshTail(ctx context.Context) (err error) {
	c := &f.chain
	c.suspect = f.verdict.suspect.Swap(false) || c.suspect
	var tail archive.Tail
	switch {
	case c.suspect:
		tail, err = c.log.Tail(ctx)
	case c.stale || c.standby:
		tail, err = c.log.Advance(ctx, c.tail)
	default:
		return nil
	}
	if sqlstate.CodeOf(err) == sqlstate.FeatureNotSupported {
		return fatal{err}
	} else if err != nil {
		return err
	}
	if tail.Next != c.tail.Next || tail.Last == nil || tail.Last.UpTo != c.end() {
		if c.joined && tail.Next > c.tail.Next && tail.Last != nil && !c.isOwn(tail.Last) {
			return fatal{sqlstate.New(sqlstate.ObjectInUse, "a follower of another cluster, or with another --encrypt-to or --exclude, has taken over %s", f.store.Root()).
				WithHint("Give all followers of a location the same flags.")}
		}
		f.round, c.moved = nil, time.Now()
		f.setStandby(tail.Next > c.tail.Next && c.isOwn(tail.Last))
	}
	c.stale, c.suspect = false, false
	if f.setTail(tail); c.standby {
		f.announce()
	}
	if c.candidate != "" && c.broken() == "" {
		f.dropCandidate(ctx)
	}
	return nil
}

func (f *follower) setTail(tail archive.Tail) {
	c := &f.chain
	if tail.Damage != nil && (c.tail.Damage == nil || tail.Damage.Error() != c.tail.Damage.Error()) {
		f.logf("the archive is damaged: %v", tail.Damage)
	}
	if tail.Next != c.tail.Next {
		c.lost, c.moved = "", time.Now()
	}
	if c.isOwn(tail.Last) {
		c.joined = true
		if was := c.tail.Last; was == nil || was.Chain != tail.Last.Chain {
			f.maintenance.cancel()
			f.maintenance = maintenance{}
		}
		if c.candidate == tail.Last.Chain {
			c.candidate = ""
		}
	}
	c.tail = tail
	c.published.Store(c.end())
	f.metrics.base.Store(tail.Base.Moment)
	f.metrics.complete.Store(tail.Complete)
}

// announce logs once that new records can be restored.
func (f *follower) announce() {
	if !f.ready && !f.chain.tail.NeedsBase {
		f.ready = true
		f.logf("following from %s", archive.FormatMoment(f.chain.end()))
	}
}

func (f *follower) setStandby(standby bool) {
	if standby == f.chain.standby {
		return
	}
	f.chain.standby = standby
	if standby {
		f.metrics.standby.Set(1)
		f.logf("standing by: another follower writes to %s", f.store.Root())
	} else {
		f.metrics.standby.Set(0)
		f.logf("taking over from the other follower")
	}
}

// takeOverAfter is the silence of the log after which a standby runs rounds too. A wrong guess only wastes work.
func (f *follower) takeOverAfter() time.Duration { return 2*f.Interval + time.Second }

func (f *follower) standsBy() bool {
	return f.chain.standby && !f.stopping && time.Since(f.chain.moved) < f.takeOverAfter()
}

// startChain registers a chain, and appends an empty record. That decides which follower takes the base backup.
func (f *follower) startChain(ctx context.Context, reason string) error {
	c := &f.chain
	if f.awaitsRival() {
		return errors.New("a follower with another --encrypt-to or --exclude may still write to the location; this one starts when that has stopped")
	}
	if err := f.checkOwner(ctx); err != nil {
		return err
	}
	if c.candidate == "" {
		c.candidate = strings.ToLower(rand.Text())
		if c.lost != "" || c.joined || c.tail.Last == nil && c.tail.Next > 1 {
			f.metrics.gaps.Inc()
		}
		f.logf("starting a new chain: %s", reason)
	}
	request := archiveproto.Request{Follower: c.candidate, WantCatalog: true}
	if c.tail.Last != nil {
		request.Replaces = c.tail.Last.Chain
	}
	reply, err := f.source.poll(ctx, request)
	if !f.ready && sqlstate.CodeOf(err) == sqlstate.ProgramLimitExceeded {
		return fatal{err}
	} else if err != nil {
		return err
	} else if reply.Lost != "" {
		return fmt.Errorf("the cluster has not registered the chain: %s", reply.Lost)
	}
	f.round = newRound(reply.UpTo, reply.Catalog, f.Backup.Exclude)
	f.round.current = true
	record := f.round.record(&archive.Header{Chain: c.candidate, Cluster: c.cluster, Fingerprint: c.fingerprint})
	record.Reasons, record.Hold = []string{reason}, reply.UpTo
	return f.append(ctx, record)
}

// dropCandidate ends a registration that another follower's chain has beaten. It would hold history, and count towards
// the cluster's limit of chains, until it expires.
func (f *follower) dropCandidate(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := f.source.open(ctx)
	if err == nil {
		_, err = f.source.session.Exec(ctx, "CALL skein.end_archive("+sqllex.QuoteString(f.chain.candidate)+")")
	}
	if err != nil {
		f.logf("note: the unused chain %s was not ended: %v", f.chain.candidate, err)
	}
	f.chain.candidate = ""
}
