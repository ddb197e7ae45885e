package delta

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"

	"skein/internal/files/store"
	"skein/sqlstate"
)

// maxActionBytes bounds one line of a commit.
const maxActionBytes = 64 << 20

// action is an entry of the log. A reader ignores the other kinds of actions.
type action struct {
	Add, Remove *fileAction
	Sidecar     *fileAction
	MetaData    *metadata
	Protocol    *protocol
}

type fileAction struct {
	Path            string
	Size            int64
	PartitionValues map[string]string // "" and null stand for NULL
	Stats           string
	DeletionVector  *vectorDescriptor
}

type metadata struct {
	ID               string
	Format           struct{ Provider string }
	SchemaString     string
	PartitionColumns []string
	Configuration    map[string]string
}

type protocol struct {
	MinReaderVersion int
	ReaderFeatures   []string
}

// read calls visit for the actions of a JSON file.
func (s *segment) read(ctx context.Context, e store.Entry, visit func(action) error) error {
	actions := 0
	decode := func(text []byte) error {
		var a action
		if actions++; json.Unmarshal(text, &a) != nil {
			return s.damaged("action %d of %s is malformed", actions, e.URL)
		}
		return visit(a)
	}
	if e.Size == 0 {
		return s.damaged("%s is empty", e.URL)
	}
	r, err := s.open(ctx, e)
	if err != nil {
		return err
	}
	defer r.Close()
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxActionBytes)
	for err == nil && lines.Scan() && lines.Err() == nil {
		if err = ctx.Err(); err == nil && len(bytes.TrimSpace(lines.Bytes())) > 0 {
			err = decode(lines.Bytes())
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "%s has an action of more than %d bytes", e.URL, maxActionBytes)
	}
	return errors.Join(lines.Err(), err)
}
