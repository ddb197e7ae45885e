package definitions

import (
	"slices"

	"skein/internal/metastore"
	"skein/sqlstate"
)

func init() {
	register(comment)
}

const (
	maxCommentBytes = 64 << 10
	// maxOtherCommentBytes bounds the comments that MaxTableBytes does not count.
	maxOtherCommentBytes = 4 << 20
)

func comment(s *Set, r *metastore.Comment) metastore.Answer {
	if len(r.Text) > maxCommentBytes {
		return metastore.Reject(commentTooLong(r.Text))
	}
	for _, k := range slices.Backward(s.kinds) { // Schemas come last, and handle any request that no other kind does.
		if named, err := k.comment(s, r); err != nil {
			return metastore.Reject(err)
		} else if named {
			break
		}
	}
	s.Counters.Version++
	return s.Accepted(nil)
}

func commentTooLong(text string) *sqlstate.Error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the comment has %d bytes, the limit is %d", len(text), maxCommentBytes)
}

// checkCommentCapacity checks that comments on schemas and sequences may grow by size bytes.
func checkCommentCapacity(s *Set, size int) *sqlstate.Error {
	for _, text := range s.schemas.comments {
		size += len(text)
	}
	size += s.sequences.commentBytes
	if size > maxOtherCommentBytes {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the comments on all schemas and sequences would exceed %d MiB", maxOtherCommentBytes>>20)
	}
	return nil
}
