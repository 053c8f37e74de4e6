package guest

import (
	"bytes"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// Printable returns a guest's text in a form that is safe to show: on one line,
// and with control characters quoted as in Go.
func Printable(b []byte) string {
	if !utf8.Valid(b) {
		b = bytes.ToValidUTF8(b, []byte("\ufffd"))
	}
	var out strings.Builder
	for _, r := range string(b) {
		switch {
		case r == '\n' || r == '\r' || r == '\t':
			out.WriteByte(' ')
		case unicode.IsGraphic(r):
			out.WriteRune(r)
		default:
			quoted := strconv.QuoteRuneToGraphic(r)
			out.WriteString(quoted[1 : len(quoted)-1])
		}
	}
	return strings.TrimSpace(out.String())
}

// redacted returns up to limit bytes of a guest's text, without secrets. It looks a
// little beyond the limit, so that it recognizes a secret that the limit would cut.
func (i *Instance) redacted(text []byte, limit int) []byte {
	if secrets := i.Program.secrets; secrets != nil {
		text = []byte(outbound.RedactKnown(secrets.Redact(string(text[:min(len(text), limit+maxErrorText)]))))
	}
	return text[:min(len(text), limit)]
}

// printed handles text that a guest printed. Runtimes print a line in several
// pieces, so it is logged when it ends. The beginning of the text is also kept,
// for the error that may follow.
func (i *Instance) printed(text []byte) {
	i.output = append(i.output, text[:min(len(text), maxErrorText-len(i.output))]...)
	i.line = append(i.line, text...)
	for {
		line, rest, ended := bytes.Cut(i.line, []byte("\n"))
		if !ended && len(i.line) < maxLogLine {
			return
		}
		if len(bytes.TrimSpace(line)) > 0 {
			i.say(slog.LevelDebug, line)
		}
		i.line = append(i.line[:0], rest...)
	}
}

// forget drops what the guest said and printed in the last call.
func (i *Instance) forget() {
	if len(i.line) > 0 {
		i.say(slog.LevelDebug, i.line)
	}
	i.Said, i.output, i.line = "", nil, nil
}

// mostPrinted is how many printed lines the error of a call contains.
const mostPrinted = 4

// goOutOfMemory matches the line with which Go's runtime gives up when memory.grow
// fails. The stack trace after it says nothing about the reason.
var goOutOfMemory = regexp.MustCompile(`^fatal error: .*(out of memory|cannot allocate memory)`)

// lastWords returns what the guest said or printed before it failed, as an
// error, or nil.
func (i *Instance) lastWords() error {
	if i.Said != "" {
		return fmt.Errorf("it said: %s", i.Said)
	}
	lines := slices.DeleteFunc(strings.Split(string(i.redacted(i.output, maxErrorText)), "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
	if len(lines) == 0 {
		return nil
	}
	if at := slices.IndexFunc(lines, goOutOfMemory.MatchString); at >= 0 {
		if slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, "runtime.newstack(") }) {
			return fmt.Errorf("stack overflow: a goroutine's stack has outgrown the %d pages of limits.memory_pages", i.Program.Module.Manifest.Limits.MemoryPages)
		}
		return fmt.Errorf("it printed: %s; limits.memory_pages of the manifest allows it %d pages of 64 KiB", Printable([]byte(lines[at])), i.Program.Module.Manifest.Limits.MemoryPages)
	}
	if at := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "goroutine ") }); at > 0 {
		return fmt.Errorf("it printed: %s%s", Printable([]byte(strings.Join(lines[:at], "\n"))), placeIn(lines[at:]))
	}
	return fmt.Errorf("it printed: %s", Printable([]byte(strings.Join(lines[:min(len(lines), mostPrinted)], "\n"))))
}

// placeIn returns where a Go program panicked, from the lines of its stack
// trace. It prefers a place in the plugin to one in the kit.
func placeIn(stack []string) string {
	at := ""
	for _, line := range stack {
		file, found := strings.CutPrefix(line, "\t")
		if !found {
			continue
		}
		file, _, _ = strings.Cut(file, " ")
		if at == "" || !strings.Contains(file, "pdk/go/") {
			at = ", at " + Printable([]byte(file))
		}
		if !strings.Contains(file, "pdk/go/") {
			break
		}
	}
	return at
}

// CallLimit says in words what ends a call that does not return.
func (m *Module) CallLimit() string {
	switch l := &m.Manifest.Limits; {
	case l.FuelPerInstance > 0:
		return fmt.Sprintf("fuel %d and %d for each instance", l.Fuel, l.FuelPerInstance)
	case l.Fuel > 0:
		return fmt.Sprintf("fuel %d", l.Fuel)
	case m.Manifest.Kind == KindAdapter:
		return "the registry's timeout for a lookup"
	case m.Manifest.Kind == KindHandler:
		return fmt.Sprintf("%s of work for a request", callWork)
	}
	return fmt.Sprintf("%s of work for a call", callWork)
}
