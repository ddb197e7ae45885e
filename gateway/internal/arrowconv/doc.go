// Package arrowconv converts between the Arrow data of clients and Skein's SQL
// types. It validates incoming arrays and refuses conversions that lose
// information. It also builds the Flight SQL metadata of result columns.
package arrowconv
