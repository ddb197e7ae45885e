package delta

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/internal/files/lake"
	"skein/internal/files/store"
	"skein/sqlstate"
)

// maxHistoryBytes bounds the commitInfo actions of a listed history.
const maxHistoryBytes = 128 << 20

// commitInfo is the action in which a writer describes its commit. Its form is free.
type commitInfo struct {
	InCommitTimestamp *int64
	Operation         any
	text              string // empty if the commit has none
}

// infoKey names a commitInfo in a lake.Cache.
type infoKey store.Entry

// commitInfo reads a commit up to that action.
func (s *segment) commitInfo(ctx context.Context, e store.Entry) (commitInfo, error) {
	info, ok := s.cache.Get(infoKey(e)).(commitInfo)
	if ok {
		return info, nil
	}
	r, err := s.open(ctx, e)
	if err != nil {
		return info, err
	}
	defer r.Close()
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxActionBytes)
	for info.text == "" && ctx.Err() == nil && lines.Scan() && lines.Err() == nil {
		if !bytes.Contains(lines.Bytes(), []byte(`"commitInfo"`)) {
			continue
		}
		var a struct{ CommitInfo json.RawMessage }
		err := json.Unmarshal(lines.Bytes(), &a)
		if err == nil && bytes.HasPrefix(a.CommitInfo, []byte("{")) {
			err = json.Unmarshal(a.CommitInfo, &info)
			info.text = strings.ToValidUTF8(string(a.CommitInfo), "\uFFFD")
		}
		if err != nil {
			return info, s.damaged("the commitInfo of %s is malformed", e.URL)
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return info, sqlstate.New(sqlstate.ProgramLimitExceeded, "%s has an action of more than %d bytes", e.URL, maxActionBytes)
	}
	if err := cmp.Or(context.Cause(ctx), lines.Err()); err != nil {
		return info, err
	}
	s.cache.Put(infoKey(e), info, len(e.URL)+len(info.text))
	return info, nil
}

// history implements lake.Table.History. It lists the versions up to s.version that can be rebuilt.
func (s *segment) history(ctx context.Context, _ string) (*lake.History, error) {
	l, err := s.list(ctx, "")
	if err != nil {
		return nil, err
	}
	t, err := s.timeline(ctx, l)
	if err != nil {
		return nil, err
	}
	count := max(int(min(s.version, l.latest)+1-t.first)-t.readable, 0)
	if err := lake.CheckHistory(s.table, count); err != nil {
		return nil, err
	}
	h := &lake.History{Rows: make([][]any, count), Columns: []catalog.Column{
		{Name: "version", Type: catalog.BigInt}, {Name: "timestamp", Type: catalog.TimestampTZ},
		{Name: "operation", Type: catalog.Text}, {Name: "commit_info", Type: catalog.JSON},
	}}
	var size atomic.Int64
	group, reading := errgroup.WithContext(ctx)
	group.SetLimit(concurrentCommits)
	for row := 0; row < count && reading.Err() == nil; row++ {
		i := t.readable + row
		group.Go(func() error {
			info, err := s.commitInfo(reading, t.commits[i])
			if err != nil {
				return err
			}
			if size.Add(int64(len(info.text))) > maxHistoryBytes {
				return sqlstate.New(sqlstate.ProgramLimitExceeded, "the history of %s has more than %d bytes", s.table, maxHistoryBytes).
					WithHint("Clean up the expired log entries.")
			}
			var operation, text any
			if name, ok := info.Operation.(string); ok {
				operation = name
			}
			if info.text != "" {
				text = info.text
			}
			ms, err := t.timeOf(reading, i)
			h.Rows[row] = []any{t.first + int64(i), ms * 1000, operation, text}
			return err
		})
	}
	return h, cmp.Or(group.Wait(), context.Cause(ctx))
}
