package handler

import "fmt"

// A Level is the level of a line in the host's log.
type Level int32

// The levels, beginning with the lowest.
const (
	Trace Level = iota
	Debug
	Info
	Warn
	Error
)

// Log writes a line to the host's log. The host accepts about 100 lines a
// second from a plugin.
func Log(level Level, text string) { hostLog(level, text) }

// Config returns the value in the configuration at a JSON pointer (RFC 6901);
// "" is the whole configuration. A string is returned as its text, and any
// other value as JSON.
func Config(pointer string) (value string, ok bool) {
	return read(func(buffer []byte) int { return hostConfig(pointer, buffer) })
}

// read calls a host function that copies a value into a buffer. If the buffer
// is too small, read calls the function again with a larger one.
func read(from func([]byte) int) (text string, ok bool) {
	buffer := make([]byte, 512)
	n := from(buffer)
	if n > len(buffer) {
		buffer = make([]byte, n)
		n = from(buffer)
	}
	if n < 0 {
		return "", false
	}
	return string(buffer[:n]), true
}

// refusal returns the host's reason for the code that it has just returned.
func refusal(code int) error {
	reason, _ := read(hostReason)
	return fmt.Errorf("%s (code %d)", reason, code)
}
