package main

import (
	"fmt"
	"io"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

// printCopies says whether responses still move between this member and the others.
func printCopies(w io.Writer, c *registry.CopiesStatus) {
	state := fmt.Sprintf("%d queued", c.Queued)
	if c.Settled {
		state = "settled"
	} else if c.Queued == 0 {
		state = "not yet compared with all members"
	}
	fmt.Fprintf(w, "copies: %s, %d received (%s)\n", state, c.Received, term.Bytes(c.ReceivedBytes))
	if h := c.HandOver; h != nil {
		fmt.Fprintf(w, "handed over: %d of %d responses\n", h.Done, h.Responses)
	}
	if c.Crowded {
		fmt.Fprintln(w, "disk crowded: responses in use have lost copies here, so only the much-read ones are sure of two; raise store.max_bytes, or add a member")
	}
	if c.WithoutRoom > 0 {
		fmt.Fprintf(w, "copies without room: %d; to keep each response twice, give the members more disk (store.max_bytes)\n", c.WithoutRoom)
	}
}
