package machine

import (
	"encoding/json"
	"fmt"
	"reflect"

	"skein/internal/base/errtext"
	"skein/internal/base/strictjson"
	"skein/internal/metastore"
	"skein/internal/metastore/advisory"
	"skein/internal/metastore/journal"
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
	newRequest func() metastore.Request
	// run returns the request id, including any date, and the answer. The id is "" if the answer must not be recorded.
	run func(s *State, request metastore.Request) (string, metastore.Answer)
}

// commands holds all commands by wire name. It is read-only after initialization.
var commands = map[string]commandSpec{}

// register defines a command. Call it from the init function of the command's file. Unless the command is periodic, R
// must have a string field RequestID, and apply does not run again for an id with a recorded answer.
func register[R metastore.Request](flags commandFlags, apply func(*State, *R) metastore.Answer) {
	addCommand(flags, func() metastore.Request { return any(new(R)).(metastore.Request) }, func(s *State, r metastore.Request) metastore.Answer { return apply(s, any(r).(*R)) })
}

// addCommand is register for the pointers that newRequest returns.
func addCommand(flags commandFlags, newRequest func() metastore.Request, apply func(*State, metastore.Request) metastore.Answer) {
	name := newRequest().Command()
	if _, exists := commands[name]; exists {
		panic("meta command " + name + " is registered twice")
	}
	idField, ok := reflect.TypeOf(newRequest()).Elem().FieldByName("RequestID")
	if flags&periodic == 0 && (!ok || idField.Type.Kind() != reflect.String) {
		panic("the request of meta command " + name + " has no RequestID")
	}
	run := func(s *State, request metastore.Request) (string, metastore.Answer) {
		if flags&periodic != 0 {
			s.Mark(journal.StatusChanged)
			return "", apply(s, request)
		}
		field := reflect.ValueOf(request).Elem().FieldByIndex(idField.Index)
		dated, token := advisory.CutFence(field.String())
		id, version := metastore.CutDate(dated)
		if id == "" {
			return "", metastore.Reject(sqlstate.New(sqlstate.InvalidParameter, "the request has no request_id"))
		}
		if _, answered := s.answers[id]; answered {
			return dated, metastore.Answer{}
		}
		if version != 0 && version < s.Counters.ForgottenAnswer {
			return "", metastore.Reject(errAnswerForgotten(id))
		}
		if token != "" && !s.Advisory.Holds(token) {
			return dated, metastore.Reject(errLocksLost())
		}
		field.SetString(id)
		return dated, apply(s, request)
	}
	commands[name] = commandSpec{flags: flags, newRequest: newRequest, run: run}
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

// Apply executes a command and returns its encoded answer; see DecodeReply. A rejection is an answer. An error means
// that the state can no longer be trusted.
//
// A retried request can appear in the log twice. Its answer is therefore recorded under its request id, in the same
// journal as its effects, and a duplicate gets that answer without running. The list of answers is bounded: a dated
// request whose answer may have been evicted fails with 40003 rather than risk running twice.
func (s *State) Apply(c MetaCommand) ([]byte, error) {
	spec, ok := commands[c.Command]
	if !ok {
		return nil, fmt.Errorf("%w: unknown command %q", errBadMetaEntry, c.Command)
	}
	request := spec.newRequest()
	malformed := strictjson.Unmarshal(c.Body, request)
	if commit, ok := request.(*metastore.CommitTransaction); ok && malformed == nil {
		malformed = unpack(s, commit)
	}
	// A later release wrote the field and applies the command, so a rejection here would diverge from its replicas.
	// Entries without a clock come from a release that rejected unknown fields.
	if errtext.IsUnknownJSONField(malformed) && c.Clock != 0 {
		return nil, fmt.Errorf("%w: command %q: %w", errBadMetaEntry, c.Command, malformed)
	}
	before, cluster := s.Counters.Version, s.nodes.Version()
	defer assertCommand(s, c.Command, countersForAssertion(s))
	s.Begin(c.Clock)
	s.nodes.Avoid(c.Avoid)
	defer s.nodes.Avoid(nil)
	s.CatalogLog.Begin()
	s.drafts.age()
	var dated string
	var answer metastore.Answer
	if malformed == nil {
		dated, answer = spec.run(s, request)
	} else {
		answer = metastore.Reject(sqlstate.New(sqlstate.InvalidParameter, "malformed request: %w", malformed))
	}
	id, version := metastore.CutDate(dated)
	if s.Counters.Version != before {
		convertNumerics(s, cluster)
		recordFormerFiles(s, cluster)
		alignStates(s)
		if s.alignInternal(); s.HistoryGrew {
			answer.Ended = withNotices(answer.Ended, s.defs.History().Bound())
		}
		s.HistoryGrew = false
		if s.Counters.HistoryBegan == 0 && c.Clock > NoClock {
			s.Counters.HistoryBegan = s.Now
		}
		stampChanges(s)
		s.commit()
		s.Mark(journal.VersionChanged)
		s.pruneDropped()
		s.defs.History().UpdateLedger()
	}
	if err := logCatalog(s, request, c.Clock); err != nil {
		return nil, err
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
		record.Version = s.Counters.Version
	}
	s.saveAnswer(record)
	return encoded, s.Err()
}
