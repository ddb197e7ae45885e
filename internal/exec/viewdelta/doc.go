// Package viewdelta plans the refresh of a materialized view in place.
//
// A view stores the result of its query at one timestamp, Inputs.From. A refresh must bring it to a later one, Inputs.To.
// Running the query again reads its tables in full, even if only one row has changed. This package instead rewrites the
// query into one that starts from the changed rows, and returns what to delete and what to insert. That is an ordinary
// query. The package only builds it, and does no I/O. Package matview runs it, and writes its result in one transaction.
//
// # Terms
//
//   - A source is a table that the view's query reads. A scan can read its rows at From or at To, which this package calls
//     before and after. A scan can also read the changes in between, where an update is a delete and an insert.
//   - The delta of an operator is the change of its output: rows with the weight 1 if inserted, and -1 if deleted.
//   - To net a delta is to remove the pairs of identical rows with opposite weights.
//   - A stage is an aggregate or a window. One changed input row changes the output of its whole group, which the delta
//     alone cannot tell. The view's hidden state table therefore stores the output of each stage.
//   - A restriction is a set of keys, such as those in a delta. It limits a read to the rows that have one of them.
//   - An action is a row of the plan's result. It deletes or inserts one row of the view or of the state table.
//
// # The plan of a refresh
//
// Analyze finds the sources and the stages of a query. View.Incremental then builds the plan from the scans upwards:
//
//  1. plan.delta derives the delta of an operator from those of its inputs. That of a scan is the table's changes
//     (scanDelta). Filters and projections apply to a delta as they do to rows (rowwiseDelta). A join also needs rows that
//     have not changed (joinDelta), which plan.rows reads under a restriction.
//  2. plan.updateStage replaces the stored rows of the groups that the delta of a stage's input touches. The stage's own
//     delta is its new rows with the weight 1, and its old rows with -1 (stageDelta).
//  3. result.apply nets the delta of the root. It inserts the rows of weight 1 into the view. For each row of weight -1, it
//     looks for an identical row in the view, and deletes that by its row id (deleteCopies).
//
// # Example
//
// TestExample runs this refresh. No column is nullable.
//
//	SELECT region, sum(amount) FROM orders JOIN customers ON customer = customers.id GROUP BY region
//
//	orders at From          customers at From     state table              view
//	id  customer  amount    id  region            region  sum  rows        region  sum
//	10  1         5         1   north             north   5    1           north   5
//	11  2         7         2   south             south   7    1           south   7
//	12  3         4         3   west              west    4    1           west    4
//
// The aggregate is the only stage. Beside its output it stores totals to which differences can be added (sumsOf): the number
// of rows, and the sum in its partial form, which is not shown. Before To, order 13 of customer 2 is inserted with the amount
// 3, and customer 2 moves to the north.
//
// Step 1. The scans read only the columns that the query uses. Their deltas are:
//
//	orders      +1 (customer 2, amount 3)
//	customers   -1 (id 2, south)   +1 (id 2, north)
//
// The delta of the join is the union of two terms. They read the other table at different moments, so the new order meets
// the changed customer only once. Only the region and the amount are shown:
//
//	delta of orders JOIN customers at To     +1 (north, 3)
//	orders at From JOIN delta of customers   -1 (south, 7)   +1 (north, 7)
//
// Step 2. grouping.differences adds that delta up by group. updateStage looks up the stored rows of those groups, and sums.add
// adds the differences to them. A group that has no rows left ends. The west is not touched.
//
//	region   difference         old stored row   new stored row
//	north    sum +10, rows +2   sum 5, rows 1    sum 15, rows 3
//	south    sum -7, rows -1    sum 7, rows 1    none
//
// Step 3. The stage's delta is +1 (north, 15), -1 (north, 5) and -1 (south, 7), of which nothing cancels. The actions are:
//
//	DeleteFromState   north, south        DeleteFromView   (north, 5), (south, 7)
//	InsertIntoState   (north, 15, 3)      InsertIntoView   (north, 15)
//
// Had the only change been a new order of the amount 0, its group's stored row would be replaced, because it counts one more
// row. The stage's delta would cancel in step 3, and the view would get no action. A group whose differences are all 0 is not
// touched at all, unless the stage also keeps a minimum or maximum, or a total of wide decimals (grouping.differences).
//
// Only counts, exact sums and their averages follow from differences alone. docs/internals/incremental-views.md has the methods
// for the other stages, and the deltas of the other kinds of join.
//
// # Failures
//
//   - If the view lacks a row that must be deleted, the plan returns the action Mismatch. The caller discards what it has
//     written, and refreshes in full.
//   - The terms of a join can pair rows that never existed together, such as a deleted order with a new customer. Such pairs
//     cancel, but an expression may fail on them first. The caller then refreshes in full too, which fails only if the query
//     does.
//
// # Invariants
//
//   - If the view and the state table are right for From, the actions make them right for To.
//   - The old output of a stage is read from the state table, and its new output is computed once (plan.once). A second
//     computation could round floats or break ties differently. A later refresh would then not find the row to delete.
//   - Stored rows are a basis for Incremental only if they were computed under the same View.Fingerprint.
package viewdelta
