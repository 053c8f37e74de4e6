package main

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/internal/cli/term"
	"github.com/edgecache/edgecache/registry"
)

func ago(t time.Time) string { return term.Short(max(time.Since(t), time.Second)) + " ago" }

func refusedName(r *registry.RefusedLeaf) string { return cmp.Or(r.Name, "(no name)") }

// printAbsent prints the lost and the refused leaves, and what to do about them.
func printAbsent(w io.Writer, f *registry.Fleet) error {
	if len(f.Lost) > 0 {
		fmt.Fprintln(w)
		t := term.NewTable("LEAF", "STATE", "PARENT", "ADDRESS", "LAST SEEN", "LEAVES BEHIND", "ID", "REASON")
		for _, l := range f.Lost {
			t.Row(l.Name, "lost", l.Parent, l.Address, ago(l.LastSeen), strconv.Itoa(l.Behind), l.ID, l.Reason)
		}
		if err := t.Print(w); err != nil {
			return err
		}
		fmt.Fprintln(w, "to dismiss one that is gone for good: edgecache forget "+term.Clean(f.Lost[0].Forget))
	}
	if len(f.Refused) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := term.NewTable("LEAF", "STATE", "PARENT", "ADDRESS", "SINCE", "REASON")
	for _, r := range f.Refused {
		t.Row(refusedName(&r), "refused", r.Parent, r.Address, ago(r.Since), r.Reason)
	}
	if err := t.Print(w); err != nil {
		return err
	}
	told := map[string]bool{}
	for _, r := range f.Refused {
		if !told[r.Remedy] {
			told[r.Remedy] = true
			term.WriteWrapped(w, term.Clean("to let "+refusedName(&r)+" in: "+r.Remedy))
		}
	}
	return nil
}
