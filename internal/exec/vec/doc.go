// Package vec provides the helpers for vectors, selections and batch sizes that kernels
// and operators share. A selection is a list of row numbers; a nil selection means all
// rows. The package does no memory accounting.
package vec
