package parse

import (
	"context"
	"iter"
	"reflect"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sqlstate"
)

// The grammar has not seen the runs as a part of their statement. The location of a node in a run is therefore its
// offset in Statement.Text plus one of these. The second is for tokens that come from a rewrite.
const (
	inRun      = 1 << 28
	addedInRun = 2 * inRun
)

// runNode returns the node that stands for a run. The grammar never builds a node of this type, so code that does not
// expect a run refuses it.
func runNode(index int, location int32) *pgquery.Node_Param {
	return &pgquery.Node_Param{Param: &pgquery.Param{Paramid: int32(index), Location: location}}
}

// isRun reports whether an element of a list stands for many elements. Among rows or subarrays, it is one with only
// such a node.
func isRun(element *pgquery.Node) bool { return runParam(element) != nil }

func runParam(element *pgquery.Node) *pgquery.Param {
	if row := element.GetList().GetItems(); len(row) == 1 {
		element = row[0]
	} else if subarray := element.GetAArrayExpr().GetElements(); len(subarray) == 1 {
		element = subarray[0]
	}
	return element.GetParam()
}

// OmittedBytes returns the length of the text of the elements that a list lacks in the tree. It is 0 for a complete list.
func (s *Statement) OmittedBytes(list []*pgquery.Node) int {
	bytes, _ := s.omitted(list)
	return bytes
}

func (s *Statement) omitted(list []*pgquery.Node) (bytes, tokens int) {
	if len(s.runs) == 0 {
		return 0, 0
	}
	for _, element := range list {
		if p := runParam(element); p != nil {
			r := &s.runs[p.Paramid]
			bytes, tokens = bytes+r.to-r.from, tokens+r.tokens
		}
	}
	return bytes, tokens
}

// Pieces yields all elements of a list of the tree, a bounded number at a time. The list is that of VALUES, IN or an
// array constructor. Only those may be incomplete, and only in a statement of more than MaxTextBytes.
func (s *Statement) Pieces(ctx context.Context, list []*pgquery.Node) iter.Seq2[[]*pgquery.Node, error] {
	return func(yield func([]*pgquery.Node, error) bool) {
		for len(list) > 0 {
			complete := slices.IndexFunc(list, isRun)
			if complete < 0 {
				complete = len(list)
			}
			if complete > 0 && !yield(list[:complete], nil) || complete == len(list) {
				return
			}
			if !s.eachPiece(ctx, &s.runs[runParam(list[complete]).Paramid], yield) {
				return
			}
			list = list[complete+1:]
		}
	}
}

// Expand returns all elements of a list at once. It fails if they are too many for that.
func (s *Statement) Expand(ctx context.Context, list []*pgquery.Node) (all []*pgquery.Node, _ error) {
	switch _, tokens := s.omitted(list); {
	case tokens == 0:
		return list, nil
	case tokens > maxSkeletonTokens:
		return nil, s.ListTooLong(list[slices.IndexFunc(list, isRun)])
	}
	for piece, err := range s.Pieces(ctx, list) {
		if err != nil {
			return nil, err
		}
		all = append(all, piece...)
	}
	return all, nil
}

// ListTooLong returns the error for a run in a place that needs the whole list at once.
func (s *Statement) ListTooLong(element *pgquery.Node) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the list is too long for this place, or has too many different values that are not constants").
		At(s.Position(runParam(element).Location)).
		WithHint("Split the statement, or write the values as constants in the rows of VALUES.")
}

// eachPiece yields the pieces of a run, and reports whether the caller wants more.
func (s *Statement) eachPiece(ctx context.Context, r *run, yield func([]*pgquery.Node, error) bool) bool {
	constants := newConstantReader(s.Text)
	for _, piece := range r.pieces {
		elements, err := constants.list(piece, r.kind), ctx.Err()
		if elements == nil && err == nil {
			elements, err = s.parsePiece(ctx, piece, r.kind)
		}
		if !yield(elements, err) || err != nil {
			return false
		}
	}
	return true
}

// parsePiece lets the grammar read the elements of a piece.
func (s *Statement) parsePiece(ctx context.Context, piece span, kind listKind) ([]*pgquery.Node, error) {
	around := [2]string{"VALUES (ARRAY[", "])"}
	switch kind {
	case rowList:
		around = [2]string{"VALUES ", ""}
	case valueList:
		around = [2]string{"VALUES (", ")"}
	}
	k := &skeleton{text: s.Text}
	k.omit(0, piece.from, around[0])
	if err := k.condense(ctx, piece.from, piece.to); err != nil {
		return nil, err
	}
	k.omit(piece.to, len(s.Text), around[1])
	statements, err := k.parse(options{stored: s.stored})
	if err != nil {
		return nil, err
	}
	alone := statements[0]
	if s.Respelled() {
		alone = alone.WithWrittenNames()
	}
	alone.locateInText()
	elements := alone.Tree.GetSelectStmt().ValuesLists
	if kind != rowList {
		elements = elements[0].GetList().Items
	}
	if kind == arrayList || kind == subarrayList {
		elements = elements[0].GetAArrayExpr().Elements
	}
	return elements, nil
}

// locatedNode is a message of a tree with the field Location.
type locatedNode interface{ GetLocation() int32 }

// locateInText converts the locations of a piece's tree to those of a run.
func (s *Statement) locateInText() {
	walk(reflect.ValueOf(s.Tree), func(message any) {
		n, ok := message.(locatedNode)
		if !ok || n.GetLocation() < 0 || n.GetLocation() >= inRun {
			return
		}
		location := inRun + s.Offset(n.GetLocation())
		if s.Added(n.GetLocation()) {
			location += addedInRun - inRun
		}
		reflect.ValueOf(n).Elem().FieldByName("Location").SetInt(int64(location))
	})
}

// checkRuns returns the first syntax error in the runs of a request.
func (s *Statement) checkRuns(ctx context.Context) (err error) {
	for i := 0; i < len(s.runs) && err == nil; i++ {
		s.eachPiece(ctx, &s.runs[i], func(_ []*pgquery.Node, failure error) bool {
			err = failure
			return true
		})
	}
	return err
}
