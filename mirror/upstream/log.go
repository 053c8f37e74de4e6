package upstream

import (
	"bytes"
	"io"
)

// A LibraryLog is the output for the standard library's logger. If an origin sends more
// bytes than its Content-Length says, net/http quotes the rest there, and that may be
// the end of one client's private response.
type LibraryLog struct{ To io.Writer }

// Write writes one line of the log, without such a quotation.
func (l LibraryLog) Write(line []byte) (int, error) {
	const said = "Unsolicited response"
	shown := line
	if at := bytes.Index(line, []byte(said)); at >= 0 {
		shown = append(line[:at:at], "a server has sent more bytes than its response should have\n"...)
	}
	_, err := l.To.Write(shown)
	return len(line), err
}
