// Package faults tests that a cluster with a healthy majority serves statements during a fault, and that skein.health names
// the fault. Each case has its own cluster, whose clients are running when the fault begins.
//
// A fault lasts until every client has finished further statements, so a slow machine only makes a case longer. The log
// has each case's longest wait, which the flag -max-wait bounds.
package faults
