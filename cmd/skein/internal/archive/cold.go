package archive

import (
	"context"
	"slices"

	"skein/sqlstate"
)

// A bucket's lifecycle rule may have moved any old object to cold storage. Only what needs its content fails.

func (s *Survey) noteCold(number int64, err error) {
	if number > s.coldAt {
		s.coldAt, s.Cold = number, err
	}
}

// skipCold returns a cold record, at or before the given one, that no restore from the preceding base can get past.
// It returns 0 without such a base. It bisects, because millions of records may be cold.
func (l *Log) skipCold(ctx context.Context, cold int64, bases []Base) (int64, error) {
	var from int64
	for _, b := range bases {
		if b.Next <= cold {
			from = max(from, b.Next)
		}
	}
	for 0 < from && from < cold {
		middle := (from + cold) / 2
		switch _, err := l.header(ctx, middle); {
		case isCold(err):
			cold = middle
		case err == nil || isLost(err):
			from = middle + 1
		default:
			return 0, err
		}
	}
	return from, nil
}

// endIsCold reports whether cold objects may hide moments after the last span.
func (s *Survey) endIsCold() bool {
	for _, r := range slices.Backward(s.runs) {
		if len(r.bases) > 0 {
			return s.Uncovered && s.coldAt > r.last.Number
		}
	}
	return s.Cold != nil
}

// coldEnd refuses Latest, because an earlier moment would silently lack archived commits.
func (l *Log) coldEnd(s *Survey) error {
	return sqlstate.New(sqlstate.CodeOf(s.Cold), "the end of the archive in %s cannot be restored: %s", l.store.Root(), message(s.Cold)).
		WithHint("Retrieve the newest base backup and the later objects under archive/. --list shows the spans that can be read now.")
}
