// Package exec is the vectorized execution engine. Build turns the program of a plan
// fragment into a tree of operators over columnar batches.
//
// The engine reads tables and exchanges through TableReader and ExchangeReader, so it
// does not depend on storage, Raft or Flight.
//
// The implementation is in the packages below internal/exec. Each imports only
// packages that come before it in this list:
//
//	execerr   shared errors and panic recovery
//	mem       memory budgets and spill space
//	vec       helpers for vectors, selections and batch sizes
//	i128      128-bit integers
//	calendar  date arithmetic
//	kernel    calling convention and basic kernels of scalar functions
//	scalar    registry of functions, operators and casts
//	eval      expression evaluation and constant folding
//	rowstore  rows kept in memory
//	hashing   hash tables and the partition hash
//	operator  the Operator interface, streaming operators, dynamic filters, profiling
//	spill     rows kept on disk
//	sorting   sort, merge and top-k
//	agg       aggregation
//	window    window functions
//	join      joins
//	exchange  repartition, broadcast and shared subplans
package exec
