package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

const (
	handOverPoll = 250 * time.Millisecond
	// A busy node may miss a question. One that answers none for handOverSilence has probably ended.
	handOverSilence = 3 * time.Second
)

// followHandOver waits until the node that was asked has handed its responses over, if it does that.
// named says that it was forgotten by its name, and so surely leaves.
func followHandOver(g *cli.Globals, ctx context.Context, c *client.Client, named bool) error {
	bar := handOverBar{to: g.Stderr}
	if term.IsTerminal(g.Unquoted) && g.Output != "json" {
		bar = handOverBar{to: g.Unquoted, redraws: true}
	}
	defer bar.end()
	for heard, follows := time.Now(), false; ; {
		s, err := c.Status(ctx)
		switch {
		case err == nil && (s.Copies == nil || s.Copies.HandOver == nil): // it stays
			return nil
		case err == nil && s.Copies.HandOver.Finished:
			bar.end()
			return reportHandOver(g, s.Node, s.Copies.HandOver)
		case err == nil:
			heard, follows = time.Now(), true
			bar.draw(s.Copies.HandOver)
		case !follows && !named:
			return nil
		case time.Since(heard) > handOverSilence && ctx.Err() == nil:
			return &cli.ExitError{Code: cli.ExitUnconfirmed, Err: errors.New("the node no longer answers, and has not told whether all its responses have moved; its log and its exit code do")}
		}
		if retry.Sleep(ctx, handOverPoll) != nil {
			return &cli.ExitError{Code: cli.ExitUnconfirmed, Err: errors.New("the node goes on handing over; edgecache status shows how far it is")}
		}
	}
}

func reportHandOver(g *cli.Globals, node string, h *registry.HandOverStatus) error {
	if h.Left > 0 {
		return &cli.ExitError{Code: cli.ExitLeftBehind, Err: fmt.Errorf("%s leaves %s behind, which no other member has taken; its log says why. "+
			"Its disk still has them: to try again, start it, and repeat this command", term.Clean(node), term.Plural(h.Left, "response"))}
	}
	if g.Output != "json" {
		fmt.Fprintf(g.Stdout, "%s has handed over %s\n", term.Clean(node), term.Plural(h.Responses, "response"))
	}
	return nil
}

// A handOverBar shows the progress: on a terminal in one line, and elsewhere in a line for each tenth.
type handOverBar struct {
	to      io.Writer
	redraws bool
	tenths  int  // that the last line has shown
	open    bool // the line has no end yet
}

func (b *handOverBar) draw(h *registry.HandOverStatus) {
	const width = 30
	if h.Responses == 0 {
		return
	}
	filled, tenths := width*h.Done/h.Responses, 10*h.Done/h.Responses
	line := fmt.Sprintf("[%s%s] %d of %d responses offered", strings.Repeat("#", filled), strings.Repeat(".", width-filled), h.Done, h.Responses)
	switch {
	case b.redraws:
		fmt.Fprint(b.to, "\r", line, " ")
		b.open = true
	case tenths > b.tenths:
		fmt.Fprintln(b.to, line)
		b.tenths = tenths
	}
}

func (b *handOverBar) end() {
	if b.open {
		fmt.Fprintln(b.to)
		b.open = false
	}
}
