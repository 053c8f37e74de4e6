// Package suite has what the jobs and the scorecard share. Both run many rows side by side, repeat
// a failed row alone, keep the results of programs that do not change, and write tables of the manual.
package suite
