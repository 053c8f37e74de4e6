package demo

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
)

// shownHeaders are the headers that the tour prints.
var shownHeaders = []string{"Cache-Status", "Age", "ETag", "Edgecache-Index", "Edgecache-Registry", "X-Consul-LastContact"}

const shownBody = 200 // how many bytes of a body are printed at most

// curl gets a path from the data port, and prints a part of the answer as curl
// -si would.
func (t *tour) curl(ctx context.Context, path string) (reply, error) {
	return t.curlAt(ctx, t.data(), path)
}

// curlAt does the same with the node at base.
func (t *tour) curlAt(ctx context.Context, base, path string) (reply, error) {
	url := base + path
	if strings.Contains(path, "?") { // which some shells would take for a pattern
		url = "'" + url + "'"
	}
	fmt.Fprintf(t.out, "  $ curl -si %s\n", url)
	a, err := t.fetch(ctx, base+path)
	if err != nil {
		return a, err
	}
	var b strings.Builder
	fmt.Fprintf(&b, "HTTP/1.1 %d %s\n", a.status, http.StatusText(a.status))
	for _, name := range shownHeaders {
		if value := a.header.Get(name); value != "" {
			fmt.Fprintf(&b, "%s: %s\n", name, value)
		}
	}
	fmt.Fprintf(&b, "\n%s\n", term.Clip(strings.TrimSpace(a.body), shownBody))
	fmt.Fprint(t.out, indent(b.String()))
	return a, nil
}

// edgecache runs one of the program's own commands against the node.
func (t *tour) edgecache(ctx context.Context, args ...string) error {
	var out term.Pane
	if columns, _ := term.Size(t.terminal); columns > 0 {
		out.Columns = max(columns-len(indentation), 1)
	}
	args = t.prompt(args)
	var progress strings.Builder // shown only if it explains a failure
	code := t.command(ctx, args, &out, &progress)
	fmt.Fprint(t.out, indent(out.String()))
	if code != 0 {
		fmt.Fprint(t.out, indent(progress.String()))
		return fmt.Errorf("edgecache %s: exit code %d", strings.Join(args, " "), code)
	}
	return nil
}

// prompt prints a command line, and returns it with the node's address added.
func (t *tour) prompt(args []string) []string {
	args = append(args, "--address", t.admin())
	line := t.program
	for _, arg := range args {
		line += " " + cli.ForShell(arg)
	}
	fmt.Fprintf(t.out, "  $ %s\n", line)
	return args
}

// A follower runs a command that does not end by itself, and prints its output
// as it comes.
type follower struct {
	out  *tourWriter
	stop func() // ends the command and waits for it
}

func (t *tour) follow(ctx context.Context, args ...string) *follower {
	args = t.prompt(args)
	ctx, cancel := context.WithCancel(ctx)
	f := &follower{out: &tourWriter{t: t, wrote: make(chan struct{}, 1)}}
	var running sync.WaitGroup
	running.Go(func() { t.command(ctx, args, f.out, f.out) })
	f.stop = func() { cancel(); running.Wait() }
	return f
}

// until waits until the command has printed this text.
func (f *follower) until(ctx context.Context, text string) error {
	for !f.out.has(text) {
		select {
		case <-ctx.Done():
			return fmt.Errorf("%q was not seen in time", text)
		case <-f.out.wrote:
		}
	}
	return nil
}

// A tourWriter prints the output of a command, indented.
type tourWriter struct {
	t     *tour
	wrote chan struct{} // holds one value after a call of Write

	mu   sync.Mutex // protects text
	text strings.Builder
}

func (w *tourWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	w.text.Write(p)
	w.mu.Unlock()
	fmt.Fprint(w.t.out, indent(string(p)))
	select {
	case w.wrote <- struct{}{}:
	default:
	}
	return len(p), nil
}

func (w *tourWriter) has(text string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Contains(w.text.String(), text)
}

// A lockedWriter may be used by several goroutines. The tour uses it beside a
// command that it follows.
type lockedWriter struct {
	mu     sync.Mutex // protects w
	w      io.Writer
	failed func() // called when a write fails, because nobody reads any more
}

func (l *lockedWriter) Size() (columns, rows int) { return term.Size(l.w) }

func (l *lockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n, err := l.w.Write(p)
	if err != nil {
		l.failed()
	}
	return n, err
}

const indentation = "  "

// indent moves each line of text to the right.
func indent(text string) string {
	lines := strings.Split(strings.Trim(text, "\n"), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(indentation+lines[i], " ")
	}
	return strings.Join(lines, "\n") + "\n"
}
