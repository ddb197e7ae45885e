package datesurvey

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/eval"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
)

// noteDoubts gives a notice for each cast that decides what the reader of a file has left open by keeping a column text.
// It needs no query, because the reader has seen all values.
func (s *Survey) noteDoubts(root planner.Node) {
	if !s.binder.Files.HasMark(querybind.NumberDoubtKey, querybind.ZoneDoubtKey) {
		return
	}
	eachExpr(root, reach{}, func(e planner.Expr, at site) {
		text, key := parsedText(e), querybind.NumberDoubtKey
		if e.Type().ID() == arrow.TIMESTAMP {
			key = querybind.ZoneDoubtKey
		}
		if text == nil || key == querybind.NumberDoubtKey && !sqltype.IsNumber(e.Type()) {
			return
		}
		for _, from := range s.sources(source{node: at.input, value: at.bound(*text)}) {
			if key == querybind.NumberDoubtKey && editsText(from.value) {
				continue
			}
			for _, doubt := range s.marks(from, key) {
				querybind.Notice(s.binder.Resolver, doubt)
			}
		}
	})
}

// parsedText returns the place of the text that e converts to another type, or nil.
func parsedText(e planner.Expr) (text *planner.Expr) {
	switch e := e.(type) {
	case *planner.Cast:
		text = &e.Arg
	case *planner.Call:
		if e.Func == eval.TryCast || strings.HasPrefix(strings.TrimPrefix(e.Func, eval.TryPrefix), "text_timestamptz") {
			text = &e.Args[0]
		}
	}
	if text == nil || !sqltype.IsText((*text).Type()) {
		return nil
	}
	return text
}

// editsText reports whether the statement replaces characters, and so has decided what the separators mean.
func editsText(e planner.Expr) bool {
	return planner.ContainsExpr(e, func(e planner.Expr) bool {
		call, ok := e.(*planner.Call)
		return ok && (strings.HasSuffix(call.Func, "replace") || call.Func == "translate")
	})
}
