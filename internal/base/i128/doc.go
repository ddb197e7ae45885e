// Package i128 implements signed 128-bit integers for decimal and interval arithmetic.
// Values have the memory layout of Arrow's decimal128.
package i128
