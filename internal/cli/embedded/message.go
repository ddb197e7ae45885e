package embedded

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"

	"skein/internal/base/errtext"
	"skein/sqlstate"
)

// protocol is the version of the messages.
const protocol = 1

// maxMessage bounds a line.
const maxMessage = 64 << 10

// message is one line of JSON: a server's address, the greeting of a lease, or an error.
type message struct {
	Lease    string `json:"lease,omitempty"`
	Protocol int    `json:"protocol,omitempty"`
	Flight   string `json:"flight,omitempty"`
	Frames   string `json:"frames,omitempty"`
	Scans    bool   `json:"scans,omitempty"` // The server announces its scans of lazy frames.
	PID      int    `json:"pid,omitempty"`
	Version  string `json:"version,omitempty"`
	Log      string `json:"log,omitempty"`

	Error    string        `json:"error,omitempty"`
	SQLState sqlstate.Code `json:"sqlstate,omitempty"`
}

func failure(err error) message {
	known, ok := errors.AsType[*sqlstate.Error](err)
	if !ok {
		return message{Error: err.Error(), SQLState: sqlstate.IOError}
	}
	// The code has its own field.
	return message{Error: errtext.WithoutCode(err.Error(), string(known.Code)), SQLState: known.Code}
}

func (m message) err() error {
	if m.Error == "" {
		return nil
	}
	return sqlstate.New(m.SQLState, "%s", m.Error)
}

func (m message) write(w io.Writer) error { return json.NewEncoder(w).Encode(m) }

func newReader(r io.Reader) *bufio.Reader { return bufio.NewReaderSize(r, maxMessage) }

func readMessage(r *bufio.Reader) (m message, err error) {
	line, err := r.ReadSlice('\n')
	if err == nil {
		err = json.Unmarshal(line, &m)
	}
	return m, err
}
