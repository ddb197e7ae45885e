package metastore

import (
	"encoding/json"
	"fmt"

	"skein/catalog"
	"skein/sqlstate"
)

// TableReply answers commands: the metadata version after the command and the
// table that it created, published or dropped. Do not modify the table.
type TableReply struct {
	Version uint64         `json:"version"`
	Table   *catalog.Table `json:"table,omitempty"`
	// Replaced is the table that a publish dropped, 0 for none.
	Replaced catalog.TableID `json:"replaced,omitempty"`
	// Values are those that were allocated from a sequence.
	Values *ValueRange `json:"values,omitempty"`
	// Number is the one that a NumberTransaction has taken.
	Number uint64 `json:"number,omitempty"`
	// Job is the state of the command's job afterwards.
	Job *Job `json:"job,omitempty"`
	// Preview is what the changes of an open transaction would do.
	Preview *Preview `json:"preview,omitempty"`
	// Timestamp is that of a committed transaction, and 0 for an aborted one.
	Timestamp uint64 `json:"timestamp,omitempty"`
	// Undropped is what an UndropTable has left undone.
	Undropped *Undropped `json:"undropped,omitempty"`
	// Ended is nil unless the command has ended history early.
	Ended *EndedHistory `json:"ended,omitempty"`
	// Node is the node that a redeemed token has admitted.
	Node *NodeInfo `json:"node,omitempty"`
	// Link is what a SignOn or a LinkUser has done.
	Link *LinkChange `json:"link,omitempty"`
	// Marks are those that a MarkBackup has asked for and found, or nil. The pointer keeps a TableReply comparable.
	Marks *[]BackupMark `json:"marks,omitempty"`
}

// FoundMarks returns the elements of Marks.
func (r TableReply) FoundMarks() []BackupMark {
	if r.Marks == nil {
		return nil
	}
	return *r.Marks
}

// DecodeReply decodes the answer to the named command. It returns a rejection as a
// *sqlstate.Error.
func DecodeReply(name string, encoded []byte) (TableReply, error) {
	var answer Answer
	if err := json.Unmarshal(encoded, &answer); err != nil {
		return TableReply{}, fmt.Errorf("decoding the answer to meta command %s: %w", name, err)
	}
	return answer.TableReply, answer.Err()
}

// Answer is the replicated outcome of a command: a rejection or a reply.
type Answer struct {
	Rejected *Rejection `json:"rejected,omitempty"`
	TableReply
}

// Rejection is the stored form of a command's error.
type Rejection struct {
	Code    sqlstate.Code `json:"code"`
	Message string        `json:"message"`
	Detail  string        `json:"detail,omitempty"`
	Hint    string        `json:"hint,omitempty"`
}

// Reject returns the answer of a command that has failed.
func Reject(err *sqlstate.Error) Answer {
	return Answer{Rejected: &Rejection{Code: err.Code, Message: err.Message, Detail: err.Detail, Hint: err.Hint}}
}

// Err is the rejection as an error, nil if the command was accepted.
func (a Answer) Err() error {
	if a.Rejected == nil {
		return nil
	}
	return &sqlstate.Error{Code: a.Rejected.Code, Message: a.Rejected.Message, Detail: a.Rejected.Detail, Hint: a.Rejected.Hint}
}
