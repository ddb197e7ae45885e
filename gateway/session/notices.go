package session

import (
	"slices"

	"skein/internal/base/notice"
)

// KeepNotices stores the notices of a statement whose reply cannot carry them. The session may be nil.
func (s *Session) KeepNotices(texts []string) {
	if s == nil || len(texts) == 0 {
		return
	}
	s.set.Lock()
	defer s.set.Unlock()
	kept := s.namedObjects()
	kept.notices = new(notice.List).Add(slices.Concat(kept.notices, texts)...)
}

// TakeNotices returns and forgets the notices of KeepNotices. The session may be nil.
func (s *Session) TakeNotices() []string {
	if s == nil {
		return nil
	}
	s.set.Lock()
	defer s.set.Unlock()
	if s.named == nil {
		return nil
	}
	texts := s.named.notices
	s.named.notices = nil
	return texts
}
