// Package operator defines the Operator interface and the environment in which operators
// run.
//
// It contains the streaming operators: filter, project, limit, values, union, and those
// that resize batches. It also provides what the other operators share: parallel inputs,
// dynamic filters and profiling. An operator closes its inputs. If a constructor fails,
// the caller closes them.
//
// Package exec publishes Env and Profile. Operations that only the engine needs are
// therefore functions, not methods.
package operator
