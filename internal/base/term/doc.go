// Package term writes the output of commands: tables and wrapped text that fit the
// terminal, durations and sizes in short forms, and the errors of a command line.
// No text that goes through it can control a terminal.
package term
