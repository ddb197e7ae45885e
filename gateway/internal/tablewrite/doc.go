// Package tablewrite routes and stages the rows of one table.
//
// A Writer streams rows to the leaders of their tablets, with one upload per worker. It can also delegate the staging
// to the workers that run a query. A small write to one tablet commits with one log entry (a one-phase commit). Other
// writes commit through package twophase. A Group commits the Writers of several tables together.
package tablewrite
