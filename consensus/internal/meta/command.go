package meta

import (
	"encoding/json"
	"fmt"
	"reflect"

	"skein/consensus/internal/strictjson"
	"skein/internal/base/retention"
	"skein/sqlstate"
)

// commandFlags are the properties of a command.
type commandFlags uint8

const (
	// local commands are proposed by the node's own code only.
	local commandFlags = 0
	// remote commands may also be sent over the network.
	remote commandFlags = 1 << iota
	// format2 commands are written in entry format 2. That format adds two commands,
	// the replicas option, splits into many parts and the spread settings. All other
	// commands stay readable by workers that know format 1 only.
	format2
	// format3 commands are written in entry format 3. That format adds views, comments,
	// sequences, constraints and write locks. See also extensible.
	format3
	// format4 commands are written in entry format 4, which adds transactions, indexes and privileges.
	format4
	// periodic commands report a node's status or allocate sequence values. They have no
	// request id, and repeating one is harmless.
	periodic
)

// commandSpec is a registered command.
type commandSpec struct {
	flags      commandFlags
	newRequest func() any
	// run returns the request id and the answer. The id is "" if the answer must not
	// be remembered.
	run func(s *State, body []byte) (string, response)
}

// commands holds all commands by wire name. It is read-only after initialization.
var commands = map[string]commandSpec{}

// register defines a command. Call it from the init function of the command's file.
// Unless the command is periodic, R must have a string field RequestID, and apply
// does not run for an id whose answer is remembered.
func register[R any](name string, flags commandFlags, apply func(*State, *R) response) {
	if _, exists := commands[name]; exists {
		panic("meta command " + name + " is registered twice")
	}
	idField, ok := reflect.TypeFor[R]().FieldByName("RequestID")
	if flags&periodic == 0 && (!ok || idField.Type.Kind() != reflect.String) {
		panic("the request of meta command " + name + " has no RequestID")
	}
	run := func(s *State, body []byte) (string, response) {
		request := new(R)
		if err := strictjson.Unmarshal(body, request); err != nil {
			return "", rejected(sqlstate.New(sqlstate.InvalidParameter, "malformed request: %w", err))
		}
		if flags&periodic != 0 {
			s.mark(StatusChanged)
			return "", apply(s, request)
		}
		id := reflect.ValueOf(request).Elem().FieldByIndex(idField.Index).String()
		if id == "" {
			return "", rejected(sqlstate.New(sqlstate.InvalidParameter, "the request has no request_id"))
		}
		if _, answered := s.answers[id]; answered {
			return id, response{}
		}
		return id, apply(s, request)
	}
	commands[name] = commandSpec{flags: flags, newRequest: func() any { return new(R) }, run: run}
}

// NewRemoteRequest returns a pointer to an empty request of a command. It returns
// false if the command is unknown or may not be sent over the network.
func NewRemoteRequest(command string) (any, bool) {
	spec := commands[command]
	if spec.flags&remote == 0 {
		return nil, false
	}
	return spec.newRequest(), true
}

// Apply executes a command and returns its encoded answer; see DecodeReply. A
// rejection is an answer. An error means that the state can no longer be trusted.
func (s *State) Apply(c MetaCommand) ([]byte, error) {
	spec, ok := commands[c.Command]
	if !ok {
		return nil, fmt.Errorf("%w: unknown command %q", errBadMetaEntry, c.Command)
	}
	before := s.counters.Version
	id, answer := spec.run(s, c.Body)
	if s.counters.Version != before {
		s.mark(VersionChanged)
	}
	if first, ok := s.answers[id]; ok {
		return first, nil
	}
	encoded, err := json.Marshal(answer)
	if err != nil {
		return nil, fmt.Errorf("encoding the answer to %s: %w", c.Command, err)
	}
	if id == "" {
		return encoded, nil
	}
	s.remember(id, encoded)
	return encoded, s.err
}

type answerRecord struct {
	RequestID string          `json:"request_id"`
	Answer    json.RawMessage `json:"answer"`
}

// remember keeps an answer and forgets the oldest one above the limit.
func (s *State) remember(id string, answer []byte) {
	seq := s.counters.NextAnswer
	s.counters.NextAnswer++
	s.answers[id] = answer
	s.order = append(s.order, id)
	if len(s.order) > retention.MetaAnswers {
		oldest := seq - uint64(len(s.order)) + 1
		delete(s.answers, s.order[0])
		s.order = s.order[1:]
		s.erase(recordAnswer, oldest)
	}
	s.write(recordAnswer, seq, answerRecord{RequestID: id, Answer: answer})
	s.write(recordCounters, 0, s.counters)
}
