package join

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/spill"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sqlstate"
)

// joinSpec is what the parallel parts of one join have in common.
type joinSpec struct {
	kind        planner.JoinKind
	schema      *arrow.Schema // output
	buildLeft   bool
	buildKeys   []int
	probeKeys   []int
	strictBuild []int // the key columns in which a null matches nothing
	strictProbe []int
	keyTypes    []arrow.DataType
	nullSafe    []bool // by key
	residual    planner.Expr
	ranged      []planner.JoinRange // the inequalities of the residual
	nearest     []planner.SortKey   // see planner.Join
	backward    bool                // the nearest join tests its candidates; see backward.go
	pairSchema  *arrow.Schema       // left columns, then right ones: the residual's input
	usedBuild   []bool              // by column: whether the residual reads it
	usedProbe   []bool
	// By column: whether no operator above reads it. Nil if all are read.
	unreadBuild, unreadProbe []bool
	// nullable selects, among pairs with a NULL in a strict key, those for which a mark join's comparison is NULL. It
	// is nil if flags suffice.
	nullable planner.Expr

	pairs     bool // matching pairs are emitted
	keepProbe bool // unmatched probe rows are emitted
	keepBuild bool // unmatched build rows are emitted
	markProbe bool // matches are tracked per probe row
	markBuild bool // matches are tracked per build row
	single    bool
	dropProbe bool // unmatched probe rows do not affect the result

	streaming bool // see NewStreaming
}

// New returns one join operator per part of the probe side. The first operator to run
// reads the build side for all of them. read, if not nil, marks the output columns that
// the consumer uses. The others may be NULL.
func New(op *planner.HashJoin, left, right []operator.Operator, read []bool, env *operator.Env) ([]operator.Operator, error) {
	return newParts(op, left, right, read, env, false)
}

// NewStreaming is New for parts that finish each probe batch before they read the next, unless the join spills.
func NewStreaming(op *planner.HashJoin, left, right []operator.Operator, read []bool, env *operator.Env) ([]operator.Operator, error) {
	return newParts(op, left, right, read, env, true)
}

func newParts(op *planner.HashJoin, left, right []operator.Operator, read []bool, env *operator.Env, streaming bool) ([]operator.Operator, error) {
	spec, err := newJoinSpec(op, left[0].Schema(), right[0].Schema())
	if err != nil {
		return nil, err
	}
	spec.streaming = streaming
	if read != nil && spec.pairs {
		unread := make([]bool, len(read))
		for i := range read {
			unread[i] = !read[i]
		}
		width := left[0].Schema().NumFields()
		spec.unreadProbe, spec.unreadBuild = unread[:width], unread[width:]
		if spec.buildLeft {
			spec.unreadProbe, spec.unreadBuild = spec.unreadBuild, spec.unreadProbe
		}
	}
	return spec.parts(left, right, env, 0)
}

// parts makes the probing operators; depth counts how often the inputs have
// been partitioned to fit in memory.
func (s *joinSpec) parts(left, right []operator.Operator, env *operator.Env, depth int) ([]operator.Operator, error) {
	buildParts, probeParts := right, left
	if s.buildLeft {
		buildParts, probeParts = left, right
	}
	side := &buildSide{
		spec:    s,
		input:   slices.Clone(buildParts),
		parts:   len(probeParts),
		probed:  make(chan struct{}),
		acct:    s.account(env, depth),
		env:     env,
		depth:   depth,
		users:   len(probeParts),
		probing: len(probeParts),
		seed:    hashing.NewSeed(),
	}
	joins := make([]*joinOp, len(probeParts))
	parts := make([]operator.Operator, len(probeParts))
	for i, probe := range probeParts {
		joins[i] = &joinOp{spec: s, build: side, probe: probe, number: i}
		if err := joins[i].prepare(); err != nil {
			return nil, err
		}
		parts[i] = joins[i]
	}
	if depth == 0 {
		side.attachFilters(joins)
	}
	return parts, nil
}

// onlyPresence reports whether the join only asks whether the build side has a key.
func (s *joinSpec) onlyPresence() bool { return !s.pairs && !s.markBuild && s.residual == nil }

// account opens the account of the build side. It overflows to mapped files if the rows cannot be partitioned further:
// without keys, if a mark join needs all of them together, or if most share one key.
func (s *joinSpec) account(env *operator.Env, depth int) *mem.Account {
	switch {
	case len(s.buildKeys) == 0:
		return operator.OverflowAccount(env, "join without keys")
	case s.kind == planner.MarkJoin, depth >= spill.MaxDepth:
		return operator.OverflowAccount(env, "hash join")
	}
	return operator.SpillingAccount(env, "hash join", depth)
}

func newJoinSpec(op *planner.HashJoin, left, right *arrow.Schema) (*joinSpec, error) {
	if op.Build != planner.BuildLeft && op.Build != planner.BuildRight {
		return nil, execerr.Malformed("a join has the build side %q", op.Build)
	}
	s := &joinSpec{
		kind:       op.Kind,
		schema:     vec.PhysicalSchema(op.Schema),
		buildLeft:  op.Build == planner.BuildLeft,
		dropProbe:  op.Kind.DropsUnmatched(op.Build),
		residual:   op.Residual,
		pairSchema: arrow.NewSchema(append(left.Fields(), right.Fields()...), nil),
	}
	if err := s.setKind(); err != nil {
		return nil, err
	}
	for _, key := range op.On {
		if err := s.addKey(key, left, right); err != nil {
			return nil, err
		}
	}
	if err := s.checkSchema(left); err != nil {
		return nil, err
	}
	if s.kind == planner.MarkJoin && len(s.strictBuild) > 0 && (len(op.On) > 1 || op.Residual != nil) {
		s.nullable = nullComparison(op, left, right)
	}
	s.ranged = planner.RangesOf(op, left.NumFields(), right.NumFields())
	if err := s.setNearest(op, left, right); err != nil {
		return nil, err
	}
	used := make([]bool, s.pairSchema.NumFields())
	ReadColumns(op.Residual, used)
	ReadColumns(s.nullable, used)
	s.usedProbe, s.usedBuild = used[:left.NumFields()], used[left.NumFields():]
	if s.buildLeft {
		s.usedProbe, s.usedBuild = s.usedBuild, s.usedProbe
	}
	return s, nil
}

// setKind derives from the join's kind which rows are emitted and tracked.
func (s *joinSpec) setKind() error {
	keepLeft, keepRight := false, false
	byLeft := false // the left rows are the output, chosen or marked by their matches
	switch s.kind {
	case planner.InnerJoin, planner.CrossJoin:
	case planner.LeftJoin:
		keepLeft = true
	case planner.RightJoin:
		keepRight = true
	case planner.FullJoin:
		keepLeft, keepRight = true, true
	case planner.SingleJoin:
		keepLeft, s.single = true, true
	case planner.SemiJoin, planner.AntiJoin, planner.MarkJoin:
		byLeft = true
	default:
		return sqlstate.New(sqlstate.FeatureNotSupported, "%s joins are not supported", s.kind)
	}
	s.pairs = !byLeft
	s.keepProbe, s.keepBuild = keepLeft, keepRight
	if s.buildLeft {
		s.keepProbe, s.keepBuild = s.keepBuild, s.keepProbe
	}
	s.markProbe = s.keepProbe || byLeft && !s.buildLeft
	s.markBuild = s.keepBuild || byLeft && s.buildLeft
	return nil
}

func (s *joinSpec) addKey(key planner.JoinKey, left, right *arrow.Schema) error {
	if err := execerr.CheckOrdinals("join key", []int{key.Left}, left); err != nil {
		return err
	}
	if err := execerr.CheckOrdinals("join key", []int{key.Right}, right); err != nil {
		return err
	}
	l, r := left.Field(key.Left), right.Field(key.Right)
	if !arrow.TypeEqual(joinKeyType(l.Type), joinKeyType(r.Type)) {
		return execerr.Malformed("the join key %s has type %s but %s has type %s", l.Name, l.Type, r.Name, r.Type)
	}
	s.keyTypes, s.nullSafe = append(s.keyTypes, l.Type), append(s.nullSafe, key.NullSafe)
	b, p := key.Right, key.Left
	if s.buildLeft {
		b, p = p, b
	}
	s.buildKeys, s.probeKeys = append(s.buildKeys, b), append(s.probeKeys, p)
	if !key.NullSafe {
		s.strictBuild, s.strictProbe = append(s.strictBuild, b), append(s.strictProbe, p)
	}
	return nil
}

// checkSchema compares the output schema with what will be emitted.
func (s *joinSpec) checkSchema(left *arrow.Schema) error {
	fields := s.pairSchema.Fields()
	if !s.pairs {
		fields = left.Fields()
	}
	if s.kind == planner.MarkJoin {
		fields = append(fields, arrow.Field{Name: planner.MarkColumn, Type: catalog.Boolean})
	}
	if s.schema.NumFields() != len(fields) {
		return execerr.Malformed("a %s join of %d columns has an output schema of %d", s.kind, len(fields), s.schema.NumFields())
	}
	for i, f := range fields {
		if !arrow.TypeEqual(f.Type, s.schema.Field(i).Type) {
			return execerr.Malformed("join output %s has type %s instead of %s", f.Name, s.schema.Field(i).Type, f.Type)
		}
	}
	return nil
}

// joinKeyType maps key types that compare alike to one type, such as decimals with the same scale and storage width.
func joinKeyType(dt arrow.DataType) arrow.DataType {
	switch t := dt.(type) {
	case *coltype.NumericType:
		return coltype.Numeric
	case *arrow.Decimal64Type:
		return &arrow.Decimal64Type{Precision: 18, Scale: t.Scale}
	case *arrow.Decimal128Type:
		return &arrow.Decimal128Type{Precision: 38, Scale: t.Scale}
	}
	return dt
}

// ReadColumns marks the columns that an expression reads. It ignores those beyond used.
func ReadColumns(e planner.Expr, used []bool) {
	planner.ContainsExpr(e, func(x planner.Expr) bool {
		if c, ok := x.(*planner.Column); ok && c.Index >= 0 && c.Index < len(used) {
			used[c.Index] = true
		}
		return false
	})
}

// nullComparison returns a predicate for the candidate pairs of a mark join in which no strict key is known to differ.
func nullComparison(op *planner.HashJoin, left, right *arrow.Schema) planner.Expr {
	call := func(f string, args ...planner.Expr) planner.Expr {
		return &planner.Call{Func: f, Args: args, DataType: catalog.Boolean, Null: true}
	}
	column := func(i int, f arrow.Field) planner.Expr {
		return &planner.Column{Index: i, Name: f.Name, DataType: catalog.PublicType(f.Type), Null: true}
	}
	var all []planner.Expr
	for _, key := range op.On {
		l, r := column(key.Left, left.Field(key.Left)), column(left.NumFields()+key.Right, right.Field(key.Right))
		if key.NullSafe {
			all = append(all, call("is not distinct from", l, r))
			continue
		}
		all = append(all, call("or", call("is null", l), call("or", call("is null", r), call("=", l, r))))
	}
	if op.Residual != nil {
		all = append(all, op.Residual)
	}
	e := all[0]
	for _, more := range all[1:] {
		e = call("and", e, more)
	}
	return e
}
