// Package calendar implements date and timestamp arithmetic in the proleptic Gregorian
// calendar. Dates are days since 1970-01-01. The package does not handle time zones.
package calendar
