//go:build !cgo

package parse

import (
	"errors"
	"sync"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"github.com/wasilibs/go-pgquery/parser"
	"google.golang.org/protobuf/proto"
)

// wasmMu serializes calls of the WebAssembly parser. For each concurrent call, the
// library compiles another instance, which takes seconds, and never frees it.
var wasmMu sync.Mutex

func callWasm[In, Out any](call func(In) (Out, error), in In) (Out, error) {
	wasmMu.Lock()
	defer wasmMu.Unlock() // A trap panics.
	return call(in)
}

func deparse(tree *pgquery.ParseResult) (string, error) {
	encoded, err := proto.Marshal(tree)
	if err != nil {
		return "", err
	}
	return callWasm(parser.DeparseFromProtobuf, encoded)
}

// parseTree runs the grammar over text. A text that the grammar refuses yields
// the message and its 1-based character position, 0 if unknown.
func parseTree(text string) (tree *pgquery.ParseResult, message string, position int, err error) {
	encoded, err := callWasm(parser.ParseToProtobuf, text)
	var grammar *parser.Error
	if errors.As(err, &grammar) {
		return nil, grammar.Message, grammar.Cursorpos, nil
	}
	if err != nil {
		return nil, "", 0, err
	}
	tree = &pgquery.ParseResult{}
	return tree, "", 0, proto.Unmarshal(encoded, tree)
}
