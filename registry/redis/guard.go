package redis

import (
	"errors"
	"fmt"
	"net"
	"sync/atomic"
)

// A guard is a connection that ends when the other side does not speak Redis'
// protocol as a server does. The client library would take the whole program
// down when it gets an answer without a question, or the announcement of an
// absurd length.
type guard struct {
	net.Conn
	asked    atomic.Int64 // commands that were sent
	answered int64        // of those; only Read uses it
	sent     frames
	received frames
	unread   []byte // what has been received and not read yet
	failed   error  // follows unread
}

// newGuard returns a guard that trims answers with more than most bytes of texts.
func newGuard(c net.Conn, most int64) *guard {
	return &guard{Conn: c, received: frames{trim: &trimmer{most: most}}}
}

// Write implements [net.Conn]. The commands count before they are sent, so
// that no answer can be faster.
func (g *guard) Write(b []byte) (int, error) {
	n, err := g.sent.count(b)
	if err != nil {
		return 0, err
	}
	g.asked.Add(int64(n))
	return g.Conn.Write(b)
}

// Read implements [net.Conn].
func (g *guard) Read(b []byte) (int, error) {
	for len(b) > 0 && len(g.unread) == 0 {
		if err := g.failed; err != nil {
			g.failed = nil // the connection may go on after a timeout
			return 0, err
		}
		g.failed = g.receive(b)
	}
	n := copy(b, g.unread)
	g.unread = g.unread[n:]
	return n, nil
}

// receive reads once from the server, with b as its buffer, and sets unread.
func (g *guard) receive(b []byte) error {
	n, err := g.Conn.Read(b[:min(len(b), mostAtOnce)])
	trim := g.received.trim
	trim.out = trim.out[:0]
	answers, wrong := g.received.count(b[:n])
	g.answered += int64(answers)
	if wrong == nil && g.answered > g.asked.Load() {
		wrong = errors.New("it answers what nobody asked")
	}
	if wrong != nil {
		return fmt.Errorf("this is no Redis: %w", wrong)
	}
	g.unread = trim.out
	return err
}

// mostAtOnce bounds the buffer that a connection keeps.
const mostAtOnce = 64 << 10

// These bound what one message may announce. The first is the greatest length
// of a value in Redis. The second is also the limit of a hash, set or list.
const (
	mostBytes    = 512 << 20
	mostElements = 4 << 20
	mostNesting  = 16
	longestLine  = 64 << 10 // of a text that is not announced with its length
	longestOther = 40
)

// longest returns how long a line may be that begins with this character, or 0
// if none does.
func longest(first byte) int {
	switch first {
	case '+', '-':
		return longestLine
	case ':', '_', ',', '#', '(', '$', '=', '!', '*', '~', '>', '%':
		return longestOther
	}
	return 0
}

// frames finds the ends of messages in a stream.
type frames struct {
	line []byte  // the beginning of a line that has not ended
	skip int     // how many bytes of a text are still to come, with its line end
	open []int64 // how many elements are missing of each list around the next message
	push bool    // the outermost list is news, and no answer

	trim *trimmer // gets the stream; nil: nobody does
	drop bool     // the trimmer does not want the current text
}

// count takes the next bytes of the stream. It returns how many messages end
// in them, without those that are news.
func (f *frames) count(b []byte) (messages int, err error) {
	for len(b) > 0 {
		if f.skip > 0 {
			n := min(f.skip, len(b))
			if !f.drop {
				f.trim.text(b[:n])
			}
			f.skip, b = f.skip-n, b[n:]
			if f.skip == 0 {
				messages += f.end()
			}
			continue
		}
		i := 0
		for i < len(b) && b[i] != '\n' {
			i++
		}
		first := b[0]
		if len(f.line) > 0 {
			first = f.line[0]
		}
		if len(f.line)+i > longest(first) {
			return messages, fmt.Errorf("it says %q", append(f.line, b[:min(i, 40)]...))
		}
		if i == len(b) {
			f.line = append(f.line, b...)
			return messages, nil
		}
		line := b[:i]
		if len(f.line) > 0 {
			line = append(f.line, line...)
		}
		n, err := f.begin(line)
		if err != nil {
			return messages, err
		}
		messages, f.line, b = messages+n, f.line[:0], b[i+1:]
	}
	return messages, nil
}

// begin takes the line with which a message begins, without its line feed. It
// returns 1 if an answer ends there, and 0 otherwise.
func (f *frames) begin(line []byte) (int, error) {
	if len(line) < 2 || line[len(line)-1] != '\r' {
		return 0, fmt.Errorf("it says %q", line)
	}
	kind, text := line[0], line[1:len(line)-1]
	if kind == '$' || kind == '=' || kind == '!' {
		return f.beginText(line, text)
	}
	f.trim.line(line)
	switch kind {
	case '*', '~', '>', '%':
		n, err := length(text, mostElements)
		if kind == '%' {
			n *= 2
		}
		if len(f.open) == 0 {
			f.push = kind == '>'
		}
		if err != nil || n <= 0 {
			return f.end(), err
		}
		if len(f.open) == mostNesting {
			return 0, errors.New("its lists are nested too deeply")
		}
		f.open = append(f.open, n)
		return 0, nil
	}
	return f.end(), nil
}

// beginText is begin for a line that announces the size of a text.
func (f *frames) beginText(line, size []byte) (int, error) {
	n, err := length(size, mostBytes)
	if err != nil {
		return 0, err
	}
	if n < 0 || f.push || len(f.open) == 0 { // only a list in an answer may have more than was asked for
		f.trim.line(line)
		f.drop = false
	} else {
		f.drop = f.trim.announce(line, n, f.open[len(f.open)-1] == 1)
	}
	if n < 0 {
		return f.end(), nil
	}
	f.skip = int(n) + len("\r\n")
	return 0, nil
}

// end notes that a message has ended, and with it each list whose last element
// it was. It returns 1 if that was a whole answer, and 0 otherwise.
func (f *frames) end() int {
	for i := len(f.open) - 1; i >= 0; i-- {
		if f.open[i]--; f.open[i] > 0 {
			return 0
		}
		f.open = f.open[:i]
	}
	f.trim.end()
	if f.push {
		f.push = false
		return 0
	}
	return 1
}

// length reads the length that a message announces. -1 stands for a message
// that is absent.
func length(text []byte, most int64) (n int64, err error) {
	if string(text) == "-1" {
		return -1, nil
	}
	for _, c := range text {
		if c < '0' || c > '9' || n > most {
			return 0, fmt.Errorf("it announces a length of %q", text[:min(len(text), 40)])
		}
		n = 10*n + int64(c-'0')
	}
	if len(text) == 0 || n > most {
		return 0, fmt.Errorf("it announces a length of %q", text[:min(len(text), 40)])
	}
	return n, nil
}
