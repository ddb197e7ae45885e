// Package compiler turns SQL text into bound statements, and queries into jobs for
// the coordinator.
//
// The plan cache keeps bound statements by text and scope, and distributed plans
// by statement and tablets. An entry is valid for one metadata version. A query is
// optimized again when one of its tables has doubled or halved. A Describer
// supplies the properties that depend on the kind of statement.
package compiler
