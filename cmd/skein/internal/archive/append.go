package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"skein/cmd/skein/internal/backupstore"
	"skein/sqlstate"
)

const (
	probePath = "archive/probe"
	// maxAdvance is how many records Advance reads one by one before it lists the log instead.
	maxAdvance = 64
)

// ErrTaken says that the log has moved on without the caller.
var ErrTaken = errors.New("another follower has written the record")

// Tail is the end of the log, as a follower last saw it.
type Tail struct {
	Next int64
	// Last is the record before Next. It is nil if there is none or it is lost, and a new chain must start then.
	Last *Header
	// Cluster wrote the last record that can be read.
	Cluster string
	// Damage is what was found missing or damaged. Archiving can go on in spite of it.
	Damage error
	// NeedsBase says that new records cover nothing until a base backup is taken. Otherwise Base is the newest one.
	NeedsBase bool
	Base      Base
	// Complete is the last complete moment, or 0.
	Complete int64
	// Oldest is the first covered moment as of the last survey, or 0.
	Oldest int64

	entries []string // of the bases
}

// after returns the tail whose last record is h.
func (t Tail) after(h Header) Tail {
	t.Next, t.Last, t.Cluster = h.Number+1, &h, h.Cluster
	if !t.NeedsBase {
		t.Complete = h.UpTo
	}
	return t
}

// CheckExclusive refuses a store on which two followers could both write one record.
func (l *Log) CheckExclusive(ctx context.Context) error {
	// The file stays, because its removal could fall between the two writes of another follower.
	for range 2 {
		if err := l.store.WriteNew(ctx, probePath, []byte(randomWord()+"\n")); sqlstate.CodeOf(err) == sqlstate.DuplicateFile {
			return nil
		} else if err != nil {
			return err
		}
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "the store of %s ignores If-None-Match, so two followers could overwrite each other's records", l.store.Root()).
		WithHint("Use a store or a version of it with conditional writes, or a folder. Backups without --follow do not need them.")
}

// Tail finds the end of the log by a survey.
func (l *Log) Tail(ctx context.Context) (Tail, error) {
	s, err := l.surveyWithIntactBase(ctx)
	if err != nil {
		return Tail{}, err
	}
	t := Tail{Next: s.Next, Cluster: s.Cluster, NeedsBase: true, Complete: s.Complete(), entries: s.entries}
	if len(s.Spans) > 0 {
		t.Oldest = s.Spans[0].From
	}
	t.Damage = errors.Join(s.Damage[:min(len(s.Damage), maxNamed)]...)
	if len(s.runs) == 0 {
		return t, nil
	}
	if r := s.runs[len(s.runs)-1]; r.last.Number == s.Next-1 {
		t.Last = r.last
		if len(r.bases) > 0 {
			t.NeedsBase, t.Base = false, r.bases[len(r.bases)-1]
		}
	}
	return t, nil
}

// surveyWithIntactBase leaves out the newest bases as long as their manifests are damaged or cold.
func (l *Log) surveyWithIntactBase(ctx context.Context) (*Survey, error) {
	known := findings{bases: map[Base]bool{}}
	var damage []error
	for {
		s, err := l.survey(ctx, known)
		if err != nil {
			return nil, err
		}
		s.Damage = append(s.Damage, damage...)
		if len(s.Bases) == 0 {
			return s, nil
		}
		newest := s.Bases[len(s.Bases)-1]
		if err = l.checkManifest(ctx, newest); !isUnreadable(err) {
			return s, err
		} else if isCold(err) { // The earlier ones are older still.
			for _, b := range s.Bases {
				known.bases[b] = true
			}
		}
		known.bases[newest] = true
		if isDamage(err) { // The next survey tells a missing file from a pruned one.
			damage = append(damage, err)
		}
	}
}

// Advance brings a tail up to date. While only records are added, it does not list the log.
func (l *Log) Advance(ctx context.Context, t Tail) (Tail, error) {
	for range maxAdvance {
		h, err := l.header(ctx, t.Next)
		if err == nil && t.Last != nil && h.follows(t.Last) && (h.Since < h.Number || len(h.Gaps) > 0) {
			t = t.after(*h)
			continue
		}
		if isMissing(err) {
			if current, err := l.isCurrent(ctx, t); current || err != nil {
				return t, err
			}
		} else if err != nil && !isUnreadable(err) {
			return t, err
		}
		break
	}
	fresh, err := l.Tail(ctx)
	if err != nil {
		return t, err
	}
	return fresh, nil
}

// isCurrent reports whether the absent record t.Next was neither lost nor pruned, and the bases are the same.
func (l *Log) isCurrent(ctx context.Context, t Tail) (bool, error) {
	if later, err := l.store.Exists(ctx, recordPath(t.Next+1)); later || err != nil {
		return false, err
	}
	start, err := l.start(ctx)
	if err != nil || start >= t.Next {
		return false, err
	}
	entries, err := l.listBases(ctx, start)
	return slices.Equal(entries, t.entries), err
}

// Append commits a record, whose files are written, as number t.Next. A chain other than that of t.Last starts here.
//
// After an error other than ErrTaken the record may have been written. Another call with the same unchanged record
// finds that out. From then on the caller may not remove the files: Prune does, once it is certain that no record lists them.
func (l *Log) Append(ctx context.Context, t Tail, r *Record) (Tail, error) {
	next, continues := t, t.Last != nil && t.Last.Chain == r.Chain
	intact := false
	if continues {
		previous, err := l.header(ctx, t.Last.Number)
		if err != nil && !isUnreadable(err) {
			return t, err
		}
		if intact = err == nil && previous.checksum == t.Last.checksum; !intact && !isCold(err) {
			next.Damage = l.damaged(recordPath(t.Last.Number), "was changed or removed")
		}
	}
	if r.sealed == nil || r.Number != t.Next {
		if err := l.seal(t, r, continues, intact); err != nil {
			return t, err
		}
	}
	if err := l.store.WriteNew(ctx, recordPath(r.Number), r.sealed); sqlstate.CodeOf(err) == sqlstate.DuplicateFile {
		return t, ErrTaken
	} else if err != nil {
		return t, err
	}
	// Pruning frees a name, but only after it has moved the start past it.
	if start, err := l.start(ctx); err != nil {
		return t, err
	} else if r.Number < start {
		return t, ErrTaken
	}
	if !intact {
		now, err := l.Tail(ctx)
		if err != nil {
			return t, err
		}
		next.NeedsBase, next.Base, next.Complete, next.entries = true, Base{}, now.Complete, nil
		if now.Next == r.Number+1 {
			next.NeedsBase, next.Base, next.entries = now.NeedsBase, now.Base, now.entries
		}
	}
	return next.after(r.Header), nil
}

// seal completes the header of a record and encodes it. It refuses what a reader would refuse.
func (l *Log) seal(t Tail, r *Record, continues, intact bool) error {
	r.Format, r.Number, r.Since, r.Files, r.Previous, r.FilesBefore, r.sealed = r.format(), t.Next, t.Next, r.objects(), "", 0, nil
	r.NeededVersion = r.neededVersion()
	if continues {
		r.Previous, r.FilesBefore = t.Last.checksum, t.Last.FilesBefore+int64(len(t.Last.Files))
		if !r.follows(t.Last) {
			return fmt.Errorf("record %d begins at %s, but the one before ends at %s", r.Number, FormatMoment(r.After), FormatMoment(t.Last.UpTo))
		}
	}
	if intact && len(r.Gaps) == 0 {
		r.Since = t.Last.Since
	}
	if err := errors.Join(r.check(t.Next), r.checkBody()); err != nil {
		return fmt.Errorf("record %d cannot be written: %w", r.Number, err)
	}
	text, err := l.store.Seal(&r.Header, &r.Body)
	if err != nil {
		return err
	}
	d, err := backupstore.ParseDocument(recordPath(r.Number), text)
	if err == nil {
		r.sealed, r.checksum = text, d.SHA256
	}
	return err
}
