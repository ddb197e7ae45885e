package meta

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
	// Job is what a command about one left it as.
	Job *Job `json:"job,omitempty"`
	// Preview is what the changes of an open transaction would do.
	Preview *Preview `json:"preview,omitempty"`
	// Timestamp is that of a committed transaction, and 0 for an aborted one.
	Timestamp uint64 `json:"timestamp,omitempty"`
	// Node is the node that a redeemed token has admitted.
	Node *NodeInfo `json:"node,omitempty"`
}

// response is the replicated outcome of a command: a rejection or a reply.
type response struct {
	Rejected *rejection `json:"rejected,omitempty"`
	TableReply
}

type rejection struct {
	Code    sqlstate.Code `json:"code"`
	Message string        `json:"message"`
	Detail  string        `json:"detail,omitempty"`
	Hint    string        `json:"hint,omitempty"`
}

func rejected(err *sqlstate.Error) response {
	return response{Rejected: &rejection{Code: err.Code, Message: err.Message, Detail: err.Detail, Hint: err.Hint}}
}

// err is the rejection as an error, nil if the command was accepted.
func (a *response) err() error {
	if a.Rejected == nil {
		return nil
	}
	return &sqlstate.Error{Code: a.Rejected.Code, Message: a.Rejected.Message, Detail: a.Rejected.Detail, Hint: a.Rejected.Hint}
}

// DecodeReply decodes the answer to the named command. It returns a rejection as a
// *sqlstate.Error.
func DecodeReply(name string, encoded []byte) (TableReply, error) {
	var answer response
	if err := json.Unmarshal(encoded, &answer); err != nil {
		return TableReply{}, fmt.Errorf("decoding the answer to meta command %s: %w", name, err)
	}
	return answer.TableReply, answer.err()
}
