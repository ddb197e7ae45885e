package bind

import (
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

func init() {
	register((*binder).call)
}

// Call runs a procedure. Its arguments are literals once parameters have values.
type Call struct {
	Procedure Procedure
	Args      []planner.Expr // of the procedure's types
}

func (c *Call) substitute(s *substitution) (Statement, error) {
	args, err := s.exprs(c.Args)
	return &Call{Procedure: c.Procedure, Args: args}, err
}

// Procedure names what a CALL can run.
type Procedure string

// The procedures.
const (
	// CancelQuery cancels the statement whose query id is its argument.
	CancelQuery Procedure = "skein.cancel_query"
	// RotateKey makes the cluster sign with a new key.
	RotateKey Procedure = "skein.rotate_key"
	// SetSetting sets a cluster setting. NULL restores its default.
	SetSetting Procedure = "skein.set_setting"
	// MoveReplica moves a tablet's replica from one node to another.
	MoveReplica Procedure = "skein.move_replica"
	// AbortMove aborts the move of a tablet's replica.
	AbortMove Procedure = "skein.abort_move"
	// TransferLeader makes a node the leader of a tablet of which it has a replica.
	TransferLeader Procedure = "skein.transfer_leader"
	// DrainNode moves all replicas away from a node.
	DrainNode Procedure = "skein.drain_node"
	// ActivateNode lets a drained node receive replicas again.
	ActivateNode Procedure = "skein.activate_node"
	// RemoveNode removes a drained node from the cluster.
	RemoveNode Procedure = "skein.remove_node"
	// SplitTablet splits a tablet, in the middle of its rows or at a key, and
	// MergeTablets joins two neighbours.
	SplitTablet  Procedure = "skein.split_tablet"
	MergeTablets Procedure = "skein.merge_tablets"
	// CancelJob cancels a split, merge or move that has not taken effect.
	CancelJob Procedure = "skein.cancel_job"
	// RecordBackup records a finished backup, given the age of its snapshot in seconds.
	RecordBackup Procedure = "skein.record_backup"
	// EndArchive makes the cluster forget a chain of skein backup --follow.
	EndArchive Procedure = "skein.end_archive"
	// FinalizeUpgrade makes the version of the nodes' release the cluster's active one.
	FinalizeUpgrade Procedure = "skein.finalize_upgrade"
	// ResetStatementTotals empties pg_stat_statements.
	ResetStatementTotals Procedure = "skein.reset_statement_totals"
	// CheckConsistency scrubs and compares the replicas of one table or of all, and returns a row for each tablet.
	CheckConsistency Procedure = "skein.check_consistency"
	// ResumeSweep lets the sweep of the bucket go on after a conflict, a recovery or a salvage.
	ResumeSweep Procedure = "skein.resume_sweep"
	// PinObjects keeps the objects that are in the bucket now, until UnpinObjects is called with the same name.
	PinObjects   Procedure = "skein.pin_objects"
	UnpinObjects Procedure = "skein.unpin_objects"
	// StageTable creates a table without rules for a restore to fill. StageDefinition gives it its
	// stored definition, or creates a view from one.
	StageTable      Procedure = "skein.stage_table"
	StageDefinition Procedure = "skein.stage_definition"
)

// parameter is a parameter of a procedure.
type parameter struct {
	name string
	dt   arrow.DataType
}

// procedures are the parameters of each procedure, in the order in which hints
// list them. It is never changed.
var procedures = []struct {
	name       Procedure
	parameters []parameter
	optional   int // how many of the last parameters may be omitted
}{
	{CancelQuery, []parameter{{"query_id", catalog.Text}}, 0},
	{RotateKey, nil, 0},
	{SetSetting, []parameter{{"name", catalog.Text}, {"value", catalog.Text}}, 0},
	{MoveReplica, []parameter{{"tablet", catalog.BigInt}, {"from_node", catalog.BigInt}, {"to_node", catalog.BigInt}}, 0},
	{AbortMove, []parameter{{"tablet", catalog.BigInt}}, 0},
	{TransferLeader, []parameter{{"tablet", catalog.BigInt}, {"to_node", catalog.BigInt}}, 0},
	{DrainNode, []parameter{{"node", catalog.BigInt}}, 0},
	{ActivateNode, []parameter{{"node", catalog.BigInt}}, 0},
	{RemoveNode, []parameter{{"node", catalog.BigInt}}, 0},
	{SplitTablet, []parameter{{"tablet", catalog.BigInt}, {"key", catalog.Text}}, 1},
	{MergeTablets, []parameter{{"tablet", catalog.BigInt}, {"next_tablet", catalog.BigInt}}, 0},
	{CancelJob, []parameter{{"job", catalog.BigInt}}, 0},
	{RecordBackup, []parameter{{"age_seconds", catalog.BigInt}}, 0},
	{EndArchive, []parameter{{"chain", catalog.Text}}, 0},
	{FinalizeUpgrade, nil, 0},
	{ResetStatementTotals, nil, 0},
	{StageTable, []parameter{{"request", catalog.Text}}, 0},
	{StageDefinition, []parameter{{"request", catalog.Text}}, 0},
	{CheckConsistency, []parameter{{"table_name", catalog.Text}}, 1},
	{ResumeSweep, nil, 0},
	{PinObjects, []parameter{{"name", catalog.Text}}, 0},
	{UnpinObjects, []parameter{{"name", catalog.Text}}, 0},
}

// parameters returns the parameters of a procedure for a call with the given number of arguments.
func (p Procedure) parameters(arguments int) ([]parameter, bool) {
	for _, known := range procedures {
		if all := len(known.parameters); known.name == p && arguments <= all && arguments >= all-known.optional {
			return known.parameters[:arguments], true
		}
	}
	return nil, false
}

func (p Procedure) isBuiltIn() bool {
	for _, known := range procedures {
		if known.name == p {
			return true
		}
	}
	return false
}

// usage returns a hint on how to call a procedure. For an unknown name, it lists the procedures.
func (p Procedure) usage() string {
	list := make([]string, 0, len(procedures))
	for _, known := range procedures {
		parameters := make([]string, 0, len(known.parameters))
		for i, each := range known.parameters {
			text := each.name + " " + catalog.TypeName(each.dt)
			if i >= len(known.parameters)-known.optional {
				text = "[" + text + "]"
			}
			parameters = append(parameters, text)
		}
		signature := fmt.Sprintf("%s(%s)", known.name, strings.Join(parameters, ", "))
		if known.name == p {
			return signature
		}
		list = append(list, signature)
	}
	return strings.Join(list, ", ")
}

func (b *binder) callProcedure(stmt *pgquery.CallStmt) (*Call, error) {
	f := stmt.Funccall
	if err := b.OnlyFields(stmt, "funccall"); err != nil {
		return nil, err
	}
	if err := b.OnlyFields(f, "funcname", "args", "funcformat"); err != nil {
		return nil, err
	}
	name := strings.Join(syntax.Strings(f.Funcname), ".")
	parameters, known := Procedure(name).parameters(len(f.Args))
	if !known {
		given := fmt.Sprintf("%d arguments", len(f.Args))
		if len(f.Args) == 1 {
			given = "1 argument"
		}
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "procedure %s with %s does not exist", name, given).
			WithHint("There is %s.", Procedure(name).usage())
	}
	out := &Call{Procedure: Procedure(name), Args: make([]planner.Expr, len(parameters))}
	for i, n := range f.Args {
		e, err := b.Scalar.ConstantExpr(n, parameters[i].dt, "an argument of "+name)
		if err != nil {
			return nil, err
		}
		if _, open := e.(*planner.Param); !open {
			if n.GetParamRef() != nil {
				return nil, b.Unsupported(syntax.Location(n), "a parameter of type %s as an argument of %s", catalog.TypeName(e.Type()), name)
			}
			if e, err = ir.EvaluateUntil(b.Scalar.Ctx, e); err != nil {
				return nil, b.WithLocation(err, syntax.Location(n))
			}
		}
		out.Args[i] = e
	}
	return out, nil
}
