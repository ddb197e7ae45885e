package meta

import (
	"encoding/json"
	"fmt"
	"reflect"

	"skein/consensus/internal/strictjson"
	"skein/sqlstate"
)

// commandFlags are the properties of a command.
type commandFlags uint8

const (
	// local commands are proposed by the node's own code only.
	local commandFlags = 0
	// remote commands may also be sent over the network.
	remote commandFlags = 1 << iota
	// periodic commands report status, allocate sequence values or move commit records. They
	// have no request id, and repeating one is harmless.
	periodic
)

// commandSpec is a registered command.
type commandSpec struct {
	flags      commandFlags
	newRequest func() any
	// run returns the request id, with its date if it has one, and the answer. The id is ""
	// if the answer must not be remembered.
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
		field := reflect.ValueOf(request).Elem().FieldByIndex(idField.Index)
		dated := field.String()
		id, version := cutDate(dated)
		if id == "" {
			return "", rejected(sqlstate.New(sqlstate.InvalidParameter, "the request has no request_id"))
		}
		if _, answered := s.answers[id]; answered {
			return dated, response{}
		}
		if version != 0 && version < s.counters.ForgottenAnswer {
			return "", rejected(errAnswerForgotten(id))
		}
		field.SetString(id)
		return dated, apply(s, request)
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
	s.begin(c.Clock)
	dated, answer := spec.run(s, c.Body)
	id, version := cutDate(dated)
	if s.counters.Version != before {
		s.commit()
		s.mark(VersionChanged)
		s.pruneDropped()
	}
	if first, ok := s.answers[id]; ok {
		return first.Answer, nil
	}
	encoded, err := json.Marshal(answer)
	if err != nil {
		return nil, fmt.Errorf("encoding the answer to %s: %w", c.Command, err)
	}
	if id == "" {
		return encoded, nil
	}
	record := answerRecord{RequestID: id, Answer: encoded}
	if version != 0 {
		record.Version = s.counters.Version
	}
	s.remember(record)
	return encoded, s.err
}
