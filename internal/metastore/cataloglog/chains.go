package cataloglog

import (
	"cmp"
	"slices"
	"strings"

	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
	"skein/sqlstate"
)

// MaxChains bounds the chains of a cluster.
const MaxChains = 16

// The reasons why a chain cannot continue.
const (
	lostUnknown   = "the cluster does not know the chain: it was ended, replaced or left alone for 7 days, or belongs to another cluster"
	lostTrimmed   = "the cluster no longer has the definitions of the archive's last moment"
	lostReset     = "the archive is ahead of the cluster, which was reset to an older copy of its data"
	lostRecovered = "the cluster was recovered from a lost majority, and may have lost rows"
)

// Chains returns the chains, oldest first. Do not modify them.
func (l *Log) Chains() []metastore.Chain { return l.head.Chains }

// Fork returns a Log that serves only for Chains, and that later commands do not change.
func (l *Log) Fork() *Log { return &Log{head: l.head} }

func hasID(id string) func(metastore.Chain) bool {
	return func(c metastore.Chain) bool { return c.ID == id }
}

func (l *Log) chain(id string) (metastore.Chain, bool) {
	if at := slices.IndexFunc(l.head.Chains, hasID(id)); at >= 0 {
		return l.head.Chains[at], true
	}
	return metastore.Chain{Lost: lostUnknown}, false
}

func (l *Log) put(c metastore.Chain) {
	l.head.Chains = slices.Clone(l.head.Chains)
	if at := slices.IndexFunc(l.head.Chains, hasID(c.ID)); at >= 0 {
		l.head.Chains[at] = c
	} else {
		l.head.Chains = append(l.head.Chains, c)
	}
	l.save()
}

func (l *Log) remove(which func(metastore.Chain) bool) {
	if slices.ContainsFunc(l.head.Chains, which) {
		l.head.Chains = slices.DeleteFunc(slices.Clone(l.head.Chains), which)
		l.save()
	}
}

// lose keeps the records of the chains, so that the age of their archives is still reported.
func (l *Log) lose(reason string, which func(metastore.Chain) bool) {
	for _, c := range l.head.Chains {
		if c.Lost == "" && which(c) {
			c.Lost = reason
			l.put(c)
		}
	}
}

// Recovered makes all chains start again, because no change feed reports the rows that a recovery loses.
func (l *Log) Recovered() { l.lose(lostRecovered, func(metastore.Chain) bool { return true }) }

// Poll records a poll, and returns the moment up to which the caller must close the catalog, or 0.
func (l *Log) Poll(r *metastore.PollChain) (int64, *sqlstate.Error) {
	c, known := l.chain(r.ID)
	switch {
	case c.Lost != "" && r.After != 0:
		return 0, nil
	case c.Lost != "":
		if !known && !l.makeRoom(r.Replaces) {
			return 0, sqlstate.New(sqlstate.ProgramLimitExceeded, "at most %d archives can follow a cluster", MaxChains).
				WithHint("End one with CALL skein.end_archive(chain). %s", l.describe())
		}
		// The last change may lie ahead of the gateway's clock, and the catalog before it is unknown.
		c = metastore.Chain{ID: r.ID, Began: max(r.UpTo, archiveproto.MomentOf(l.journal.Counters.Timestamp), l.head.Floor)}
		if n := len(l.entries); n > 0 {
			c.Began = max(c.Began, l.entries[n-1].moment())
		}
		l.journal.NewVersion() // This tells all gateways of the chain.
	case r.After > c.Served || l.neverServed(r.After):
		l.lose(lostReset, hasID(c.ID))
		return 0, nil
	}
	l.noteEnd(max(c.Began, r.UpTo))
	c.Served, c.Polled = max(c.Served, c.Began, r.UpTo), archiveproto.MomentOf(l.journal.Now)
	c.Archived, c.Replaces = max(c.Archived, min(r.Archived, r.After)), cmp.Or(r.Replaces, c.Replaces)
	c.Held = cmp.Or(r.After, c.Began)
	if r.Hold < 0 {
		c.Held = 0
	} else {
		c.Held = max(min(cmp.Or(r.Hold, c.Held), c.Held), c.Began)
	}
	if r.Verification != nil {
		c.Verification = *r.Verification
	}
	for c.Archived != 0 && c.Replaces != "" {
		old, _ := l.chain(c.Replaces)
		l.remove(hasID(c.Replaces))
		c.Replaces = old.Replaces
	}
	l.put(c)
	return c.Served, nil
}

// makeRoom evicts the stalest chain that protects nothing, if that is needed. A follower that keeps failing in its first
// backup leaves such a chain each time.
func (l *Log) makeRoom(replaced string) bool {
	if len(l.head.Chains) < MaxChains {
		return true
	}
	spare := slices.DeleteFunc(slices.Clone(l.head.Chains), func(c metastore.Chain) bool { return c.Archived != 0 })
	if len(spare) > 0 {
		replaced = slices.MinFunc(spare, func(a, b metastore.Chain) int { return cmp.Compare(a.Polled, b.Polled) }).ID
	}
	l.remove(hasID(replaced))
	return len(l.head.Chains) < MaxChains
}

// End forgets a chain.
func (l *Log) End(id string) *sqlstate.Error {
	if _, known := l.chain(id); !known {
		return sqlstate.New(sqlstate.UndefinedObject, "no archive has the chain %q", id).WithHint("%s", l.describe())
	}
	l.remove(hasID(id))
	l.journal.NewVersion()
	return nil
}

func (l *Log) describe() string {
	if len(l.head.Chains) == 0 {
		return "No archive follows this cluster."
	}
	var ids []string
	for _, c := range l.head.Chains {
		ids = append(ids, c.ID)
	}
	return "The chains are " + strings.Join(ids, ", ") + "."
}
