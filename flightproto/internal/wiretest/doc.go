// Package wiretest provides sample plans and Arrow messages for the tests of
// flightproto and its internal packages.
package wiretest
