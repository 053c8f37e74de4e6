package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/internal/base/term"
)

// openTerminal returns a terminal with this size. Its output goes to screen.
// When hangUp returns, screen has all of it.
func openTerminal(t *testing.T, columns, rows uint16, screen io.Writer) (terminal *os.File, hangUp func()) {
	t.Helper()
	far, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("no terminals here: %v", err)
	}
	if err := unix.IoctlSetPointerInt(int(far.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	number, err := unix.IoctlGetInt(int(far.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	near, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetWinsize(int(near.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Col: columns, Row: rows}); err != nil {
		t.Fatal(err)
	}
	var reading sync.WaitGroup
	reading.Go(func() { io.Copy(struct{ io.Writer }{screen}, far) }) // this returns an error when the terminal has been closed
	return near, func() {
		near.Close()
		reading.Wait()
		far.Close()
	}
}

// longNode is a node with a registry that is down. The reason takes more than
// one line.
func longNode(t *testing.T) *fakeNode {
	entries := strings.Repeat(`{"name":"web","registry":"consul","state":"fresh","tier":"memory"},`, 99)
	return newFakeNode(t, map[string]fakeAnswer{
		"GET /v1/status": {200, `{"node":"edge-1","version":"1.0","ready":true,"faults":[{"text":"` + longReason + `"}]}`},
		"GET /v1/registries": {200, `{"registries":[{"name":"consul","type":"consul","kind":"service","state":"down","breaker":"open",
			"last_error":"registry consul: https://10.0.0.1:8501: dial tcp 10.0.0.1:8501: connect: ` + longReason + `"}]}`},
		"GET /v1/plugins": {200, `{"plugins":[]}`},
		"GET /v1/entries": {200, `{"entries":[` + entries + `{"name":"last","registry":"consul"}]}`},
	})
}

const longReason = "the certificate is valid for edge-1.example.net, edge-2.example.net and edge-3.example.net, and none of them is the name that was asked for, which is the reason"

func TestReasonsWrapOnATerminalAndAreNeverCut(t *testing.T) {
	node := longNode(t)
	if _, out, _ := command(t, node.URL, "status"); !strings.Contains(out, "  "+longReason+" (https://10.0.0.1:8501)\n") || !strings.Contains(out, "degraded: "+longReason+"\n") {
		t.Errorf("piped, a reason is not in one line with its cause first:\n%s", out)
	}
	for _, columns := range []uint16{40, 80, 132, 200} {
		var screen bytes.Buffer
		terminal, hangUp := openTerminal(t, columns, 50, &screen)
		code := run(t.Context(), []string{"status", "--address", node.URL}, terminal, io.Discard)
		hangUp()
		text := strings.ReplaceAll(screen.String(), "\r\n", "\n")
		if once := strings.Join(strings.Fields(text), " "); code != 0 || columns > 132 && !strings.Contains(text, "LAST ERROR") ||
			columns <= 80 && strings.Count(once, longReason) != 2 || !strings.Contains(once, "reason") {
			t.Errorf("%d columns: status = %d and does not tell the reasons whole:\n%s", columns, code, text)
		}
		for line := range strings.Lines(text) {
			if width := term.Width(strings.TrimSuffix(line, "\n")); width > int(columns) && columns >= 80 {
				t.Errorf("%d columns: a line of %d:\n%s", columns, width, line)
			}
		}
	}
}

func TestTopFitsTheTerminal(t *testing.T) {
	node := longNode(t)
	for _, rows := range []uint16{5, 24, 60} {
		ctx, cancel := context.WithCancel(t.Context())
		screen := &cancelAt{text: "\x1b[J", cancel: cancel} // the end of a frame has been printed
		terminal, hangUp := openTerminal(t, 80, rows, screen)
		code := run(ctx, []string{"top", "--interval", "100ms", "--address", node.URL}, terminal, io.Discard)
		hangUp()
		frames := strings.Split(screen.String(), "\x1b[H")
		if code != 0 || len(frames) < 2 {
			t.Fatalf("top = %d with %d frames", code, len(frames)-1)
		}
		if got := strings.Count(frames[1], "\n"); got != int(rows)-1 {
			t.Errorf("%d rows: a frame has %d lines:\n%s", rows, got, frames[1])
		}
	}
}
