package export

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/files/store"
	"skein/internal/files/writer"
	"skein/internal/types/numericconv"
	"skein/planner"
	"skein/sqlstate"
)

// What an open file holds in memory, roughly.
const (
	rowGroupBytes = 16 << 20 // an encoded Parquet row group
	uploadBytes   = 40 << 20 // the parts of an S3 upload
)

// Writer returns the value of exec.Env.WriteFiles for a node. node names it in errors.
// parallelism bounds the goroutines that encode one file.
func Writer(files *store.Store, node string, parallelism int) func(operator.Operator, *planner.FileWrite, *operator.Env) (operator.Operator, error) {
	return func(input operator.Operator, plan *planner.FileWrite, env *operator.Env) (operator.Operator, error) {
		if !slices.EqualFunc(input.Schema().Fields(), plan.Schema.Fields(), func(got, want arrow.Field) bool {
			return arrow.TypeEqual(got.Type, catalog.PhysicalType(want.Type))
		}) {
			return nil, execerr.Malformed("rows of %s cannot be written as %s", input.Schema(), plan.Schema)
		}
		if err := execerr.CheckOrdinals("PARTITION_BY", plan.PartitionBy, plan.Schema); err != nil {
			return nil, err
		}
		var creds *store.VendedCredentials
		if len(plan.Loan) > 0 {
			creds = new(store.VendedCredentials)
			if err := creds.UnmarshalJSON(plan.Loan); err != nil {
				return nil, err
			}
		}
		return &fileWriteOp{fileSet: newFileSet(files, plan, parallelism), creds: creds, node: node, input: input, env: env}, nil
	}
}

// fileWriteOp runs a planner.FileWrite.
type fileWriteOp struct {
	*fileSet
	creds   *store.VendedCredentials // may be nil
	node    string
	input   operator.Operator
	env     *operator.Env
	written bool
}

func (o *fileWriteOp) Schema() *arrow.Schema { return planner.FileWriteSchema() }

func (o *fileWriteOp) Close() error { return o.input.Close() }

// Next writes the whole input in its first call, and then reports the files.
func (o *fileWriteOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if !o.written {
		o.written = true
		if err := operator.LoadInTurn(ctx, o.env, o.writeAll); err != nil {
			o.discard(o.creds.Context(ctx))
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			return nil, err
		}
	}
	return o.report()
}

func (o *fileWriteOp) writeAll(query context.Context) error {
	ctx := o.creds.Context(query) // The input must not read with the target's keys.
	defer o.abort()
	account := o.env.Budget.Account("COPY TO")
	defer account.Close()
	// A single file is opened first, so that a bad path fails before the query runs.
	err := o.checkMarker(ctx)
	if err == nil && !isIceberg(o.plan) && len(o.plan.TableFields) > 0 {
		err = json.Unmarshal(o.plan.TableFields, &o.options.Fields)
	}
	if err == nil && !isFolder(o.plan) {
		err = o.open(ctx, "")
	} else if err == nil && isIceberg(o.plan) {
		err = o.readFields(ctx)
	}
	for err == nil {
		var b *columnar.Batch
		if b, err = o.input.Next(query); err != nil || b == nil {
			break
		}
		if b.Rows() > 0 {
			// The buffers cannot spill, so they are charged even beyond the budget.
			mem.Charge(account, max(0, o.buffered()-account.Held()))
			if b, err = padNumerics(b, o.plan.Schema); err == nil {
				err = o.add(ctx, b)
			}
		}
	}
	if err == nil {
		err = o.finish()
	}
	if err == nil && len(o.parts) > 0 {
		err = o.checkMarker(ctx)
	}
	if err == nil && hasFinalNames(o.plan) { // The gateway of a failed statement may have searched for the files already.
		err = context.Cause(ctx)
	}
	return err
}

// padNumerics gives the numerics of a batch at least the places that the schema asks for.
func padNumerics(b *columnar.Batch, schema *arrow.Schema) (_ *columnar.Batch, err error) {
	out := &columnar.Batch{Len: b.Len, Sel: b.Sel, Cols: make([]*columnar.Vector, len(b.Cols))}
	for i, v := range b.Cols {
		out.Cols[i], err = numericconv.Pad(v, schema.Field(i).Type)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// buffered estimates the memory of the open file.
func (o *fileWriteOp) buffered() (bytes int64) {
	if o.options.Format == writer.Parquet && o.upload != nil {
		bytes = min(rowGroupBytes, o.parts[len(o.parts)-1].rows*int64(len(o.columns))*8)
	}
	if store.IsObject(o.plan.URL) {
		bytes += min(uploadBytes, 2*o.bytes)
	}
	return bytes
}

// checkMarker fails if this node does not see the statement's marker in the folder.
func (o *fileWriteOp) checkMarker(ctx context.Context) error {
	if !isFolder(o.plan) || hasFinalNames(o.plan) {
		return nil
	}
	exists, err := o.files.Exists(ctx, markerURL(o.plan))
	if known := (*sqlstate.Error)(nil); errors.As(err, &known) && known.Code == sqlstate.InsufficientPrivilege {
		return known.WithDetail("The gateway may write to %s, but %s may not.", o.plan.URL, o.node)
	}
	if err == nil && !exists {
		return sqlstate.New(sqlstate.UndefinedFile, "%s does not share the folder %s with the gateway", o.node, o.plan.URL).
			WithHint("Mount the same folder on every node, use an S3 root, or write a single file.")
	}
	return err
}

// discard removes the files of a folder. The gateway removes them too, unless the statement
// has ended before they were written.
func (o *fileWriteOp) discard(ctx context.Context) {
	if isFolder(o.plan) {
		urls := make([]string, len(o.parts))
		for i, p := range o.parts {
			urls[i] = o.plan.URL + p.name
		}
		_ = removeAll(ctx, o.files, urls) // the failure that led here is the one to report
	}
	o.parts = nil
}

// report returns the next rows of planner.FileWriteSchema.
func (o *fileWriteOp) report() (*columnar.Batch, error) {
	parts := o.parts[:min(len(o.parts), columnar.BatchRows)]
	o.parts = o.parts[len(parts):]
	if len(parts) == 0 {
		return nil, nil
	}
	names, err := columnar.NewBuilder(catalog.Text)
	partitions, err2 := columnar.NewBuilder(catalog.Text)
	if err := errors.Join(err, err2); err != nil {
		return nil, err
	}
	rows := make([]int64, len(parts))
	for i, p := range parts {
		if err := errors.Join(names.AppendBytes([]byte(p.name)), partitions.AppendBytes([]byte(p.partition))); err != nil {
			return nil, err
		}
		rows[i] = p.rows
	}
	counts := &columnar.Vector{Type: catalog.BigInt, Len: len(rows), Data: columnar.Bytes(rows)}
	return &columnar.Batch{Len: len(parts), Cols: []*columnar.Vector{names.Finish(), partitions.Finish(), counts}}, nil
}
