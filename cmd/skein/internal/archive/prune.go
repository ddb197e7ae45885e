package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// blockRecords is how many records share all but the last three digits of their numbers.
const blockRecords = 1000

func blockGlob(block int64) string { return fmt.Sprintf("%09d*", block) }

// Pruned is the state of an archive after Prune.
type Pruned struct {
	// Start is the first record that counts. The caller removes the manifests of the bases whose Next is less.
	Start int64
	// Oldest is the base at Start, if this call has verified it and no kept moment precedes it.
	Oldest Base
	// Passed has the reasons why damaged bases did not replace older ones.
	Passed error
}

// Prune removes the files that no record lists. Unless keepFor is 0, it also removes the records that no moment needs
// which is at most that much before the last complete one. It first verifies the base that replaces them.
//
// The survey may be of any age, because everything that it allows to be removed stays useless for ever.
func (l *Log) Prune(ctx context.Context, s *Survey, keepFor time.Duration, verify func(context.Context, Base) error) (Pruned, error) {
	p := Pruned{Start: s.start}
	if len(s.Spans) == 0 { // What is left may be the only way to mend the archive.
		return Pruned{}, nil
	}
	for _, c := range slices.Backward(s.cuts(keepFor)) {
		if err := verify(ctx, c.base); isLost(err) {
			if start, err := l.start(ctx); err != nil || start > c.base.Next { // Another process has pruned it.
				return p, err
			}
			p.Passed = errors.Join(p.Passed, fmt.Errorf("what precedes %s stays, because that base backup cannot be restored: %w", c.base.Manifest, err))
			continue
		} else if isCold(err) {
			continue
		} else if err != nil {
			return p, err
		}
		if err := l.store.Write(ctx, startFolder+digits(c.start)+".json", fmt.Appendf(nil, "{\"start\": %d}\n", c.start)); err != nil {
			return p, err
		}
		p.Start, p.Oldest = c.start, c.base
		break
	}
	if err := l.removeUnreadableManifests(ctx, p.Start); err != nil {
		return p, err
	}
	counts := map[int64]int64{} // of the files of rows, by block
	for _, folder := range []string{basesFolder, logFolder, rowsFolder, startFolder} {
		err := l.removeIf(ctx, folder, "*", func(e entry) bool {
			if e.number < p.Start || e.unfinished && e.number < s.Next && (folder == logFolder || folder == rowsFolder) {
				return true
			}
			if folder == rowsFolder && e.number < s.Next {
				counts[e.number/blockRecords]++
			}
			return false
		})
		if err != nil {
			return p, err
		}
	}
	for _, block := range slices.Sorted(maps.Keys(counts)) {
		if err := l.removeOrphans(ctx, max(block*blockRecords, p.Start), min((block+1)*blockRecords, s.Next)-1, counts[block]); err != nil {
			return p, err
		}
	}
	return p, nil
}

// removeUnreadableManifests removes those of the bases below the start, which would block every sweep. It precedes the
// removal of their entries, because nothing else says what they were.
func (l *Log) removeUnreadableManifests(ctx context.Context, start int64) error {
	return l.walk(ctx, basesFolder, "*-manifest-*.json", func(e entry) error {
		if e.number >= start {
			return nil
		}
		_, manifest, _ := strings.Cut(e.name, "-")
		switch err := l.checkManifest(ctx, Base{Manifest: manifest, Next: e.number}); {
		case isMissing(err):
			return nil
		case isUnreadable(err):
			return l.store.Remove(ctx, manifest)
		default:
			return err
		}
	})
}

// cut is a later start for the log, and the base that makes the records before it unnecessary.
type cut struct {
	start int64
	base  Base
}

// cuts returns the cuts that lose no kept moment, in the order of the log.
func (s *Survey) cuts(keepFor time.Duration) (cuts []cut) {
	if keepFor <= 0 {
		return nil
	}
	oldest := s.Complete() - keepFor.Microseconds()
	for _, r := range s.runs {
		for _, b := range r.bases {
			// A base counts only beside a record, so one stays.
			if start := min(b.Next, r.last.Number); b.Moment <= oldest && start > s.start {
				cuts = append(cuts, cut{start, b})
			}
		}
		if r.last.UpTo >= oldest {
			break
		}
	}
	return cuts
}

// removeOrphans removes the files that lost the race for a record, or whose writer died. The records are of one block,
// and count is the number of files with their numbers. If that is as expected, it reads only two of them.
func (l *Log) removeOrphans(ctx context.Context, from, to, count int64) error {
	if first, err := l.header(ctx, from); isCold(err) { // Its orphans go when the start passes them.
		return nil
	} else if err == nil { // The scan reports a failure.
		last, err := l.header(ctx, to)
		if err == nil && first.Chain == last.Chain && last.FilesBefore+int64(len(last.Files))-first.FilesBefore == count {
			return nil
		}
	}
	read, listed := numbers{}, map[string]bool{}
	err := l.scan(ctx, from, to, false, func(n int64, r *Record, err error) error {
		if isUnreadable(err) { // A copy of it may be put back.
			return nil
		} else if err != nil {
			return err
		}
		read.add(n)
		for _, f := range r.Files {
			listed[f.Path] = true
		}
		return nil
	})
	if err != nil {
		return err
	}
	return l.removeIf(ctx, rowsFolder, blockGlob(from/blockRecords), func(e entry) bool { return read.has(e.number) && !listed[e.name] })
}

func (l *Log) removeIf(ctx context.Context, folder, glob string, useless func(entry) bool) error {
	var names []string
	err := l.walk(ctx, folder, glob, func(e entry) (err error) {
		if useless(e) {
			names = append(names, e.name)
		}
		if len(names) == removeBatch {
			err, names = l.store.Remove(ctx, names...), nil
		}
		return err
	})
	if err != nil {
		return err
	}
	return l.store.Remove(ctx, names...)
}
