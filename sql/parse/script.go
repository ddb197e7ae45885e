package parse

import (
	"context"
	"errors"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// partBytes is the size at which a part of a long script ends, with the current statement.
const partBytes = 64 << 10

// Each is Parse for a client's request, which may have more statements than their trees fit in memory. It passes each
// statement to visit, and stops when ctx ends. After an error, some statements may have been visited.
//
// If there are several statements, the Text of one may be a part of the request, which begins at offset.
// Unless placeholders is set, `?` is always an operator.
func Each(ctx context.Context, request string, placeholders bool, visit func(s *Statement, offset int)) error {
	if len(request) > MaxTextBytes {
		if err := checkText(request); err != nil {
			return err
		}
	}
	for from, to := 0, 0; from < len(request); from = to {
		to = endOfPart(ctx, request, from)
		if err := ctx.Err(); err != nil {
			return err
		}
		statements, err := parseText(ctx, request[from:to], options{placeholders: placeholders})
		isScript := to-from < len(request) || len(statements) > 1
		if err == nil && isScript && len(statements) > 0 { // No statement of a script runs if one has a syntax error.
			err = statements[0].checkRuns(ctx)
		}
		if cause, ok := errors.AsType[*sqlstate.Error](err); ok && cause.Position > 0 {
			return cause.At(cause.Position + characters(request, from) - 1)
		}
		if err != nil {
			return err
		}
		for _, s := range statements {
			visit(s, from)
		}
	}
	return nil
}

// endOfPart returns the end of the part of a request that begins at an offset. If there are several parts, each has a
// statement.
func endOfPart(ctx context.Context, request string, from int) int {
	if len(request) <= MaxTextBytes {
		return len(request)
	}
	var splitter sqllex.Splitter
	lexer := sqllex.NewAt(request, from)
	end, empty := 0, true // end follows the last semicolon, if no other token does
	for tokens := 1; ; tokens++ {
		t := lexer.Next()
		switch {
		case t.Kind == sqllex.EOF, tokens%tokensPerCheck == 0 && ctx.Err() != nil:
			return len(request)
		case splitter.Ends(t):
			end = t.End()
		case !empty && end-from >= partBytes:
			return end
		default:
			end, empty = 0, false
		}
	}
}
