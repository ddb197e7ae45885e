package simulation

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/status"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/metastore"
	"skein/internal/metastore/sessionrecord"
	"skein/internal/proto/peercall"
	"skein/storage"
)

// subject says what a call is about.
type subject struct {
	text       string
	kind       stepKind
	repeatable bool // the protocol promises that it is idempotent
}

func describeAction(action *flight.Action) subject {
	var step pb.TransactRequest
	var command pb.MetaRequest
	switch kind, body := action.GetType(), action.GetBody(); {
	case kind == flightproto.ActionTransact && flightproto.Decode(body, &step, len(body)) == nil:
		return describeStep(step.GetTransactionId(), &step)
	case kind == flightproto.ActionRevoke:
		return subject{kind, commitStep, true}
	case kind == flightproto.ActionBarrier:
		return subject{kind, noStep, true}
	case kind == flightproto.ActionMeta && flightproto.Decode(body, &command, len(body)) == nil:
		text := "meta " + command.GetCommand()
		switch command.GetCommand() {
		case metastore.CallSnapshot, metastore.CallVersion, metastore.CallWatch, metastore.CallAwaitLeaders, peercall.Call, sessionrecord.CallGet:
			return subject{text: text}
		case metastore.CmdCommitTransaction:
			return subject{text, commitStep, true}
		}
		return subject{text, writeStep, true}
	}
	return subject{text: action.GetType()}
}

func describeStep(txn string, step *pb.TransactRequest) subject {
	text := fmt.Sprintf("%s tablet %d txn %s", step.GetStep(), step.GetTabletId(), txn)
	if step.GetWrite() != nil {
		text = "inline " + text
	}
	switch step.GetStep() {
	case pb.TransactRequest_BATCH: // Its steps belong to one phase.
		first := describeStep(txn, step.GetSteps()[0])
		first.text = fmt.Sprintf("%d steps, the first %s", len(step.GetSteps()), first.text)
		return first
	case pb.TransactRequest_KEEP:
		return subject{text, noStep, true}
	case pb.TransactRequest_COMMIT:
		return subject{text, commitStep, true}
	}
	return subject{text, writeStep, true}
}

// describePacket includes a checksum, so that equal traces mean equal messages.
func describePacket(packet []frame) (text string) {
	sum := crc32.NewIEEE()
	for _, f := range packet {
		sum.Write(f.message)
		if f.cancel {
			text = ": cancelled"
		} else if f.end != nil && f.end != io.EOF {
			text = ": " + status.Convert(f.end).Message()
		}
	}
	return fmt.Sprintf(" #%08x%s", sum.Sum32(), text)
}

// traceLength bounds the text of a command.
const traceLength = 240

func describeEntry(group uint64, entry []byte) string {
	text := string(entry[max(bytes.IndexByte(entry, '{'), 0):])
	text = fmt.Sprintf("%.*s", traceLength, text)
	if commands, err := storage.DecodeEntry(nil, entry); group != catalog.MetaGroupID && err == nil {
		texts := make([]string, len(commands))
		for i, c := range commands {
			texts[i] = fmt.Sprintf("%.*s", traceLength, strings.TrimPrefix(fmt.Sprintf("%T%+v", c, c), "command."))
		}
		text = strings.Join(texts, " together with ")
	}
	return fmt.Sprintf("%s #%08x", text, crc32.ChecksumIEEE(entry))
}

// logger writes the log of a process to the trace.
func (s *simulation) logger(p *process) *slog.Logger {
	if s.trace == nil {
		return slog.New(slog.DiscardHandler)
	}
	withoutTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(slog.NewTextHandler(logLines{s, p}, &slog.HandlerOptions{ReplaceAttr: withoutTime}))
}

type logLines struct {
	sim *simulation
	of  *process
}

func (l logLines) Write(line []byte) (int, error) {
	if !l.of.dead {
		l.sim.tracef("%s logs %s", l.of.name, bytes.TrimSpace(line))
	}
	return len(line), nil
}
