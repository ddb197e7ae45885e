// Package datadir guards a node's data directory. An identity file binds the
// directory to one node of one cluster, and a lock binds it to one process. A
// directory that is foreign, damaged or partly deleted is refused.
package datadir
