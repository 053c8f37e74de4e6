package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

// printAbsent prints the lost, the missing and the refused leaves, and what to do about them. flags make a command reach the node.
func printAbsent(w io.Writer, f *registry.Fleet, flags string) error {
	if len(f.Lost)+len(f.Awaited) > 0 {
		fmt.Fprintln(w)
		t := term.NewTable("LEAF", "STATE", "PARENT", "ADDRESS", "LAST SEEN", "LEAVES BEHIND", "ID", "REASON")
		for i, l := range slices.Concat(f.Lost, f.Awaited) {
			state := "lost"
			if i >= len(f.Lost) {
				state = "missing"
			}
			t.Row(l.Name, state, l.Parent, l.Address, report.Ago(l.LastSeen), strconv.Itoa(l.Behind), l.ID, l.Reason)
		}
		if err := t.Print(w); err != nil {
			return err
		}
	}
	if len(f.Lost) > 0 {
		fmt.Fprintln(w, "to dismiss one that is gone for good: edgecache forget "+term.Clean(f.Lost[0].Forget+flags))
	}
	if len(f.Refused) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := term.NewTable("LEAF", "STATE", "PARENT", "ADDRESS", "SINCE", "REASON")
	for _, r := range f.Refused {
		t.Row(report.RefusedName(&r), "refused", r.Parent, r.Address, report.Ago(r.Since), r.Reason)
	}
	if err := t.Print(w); err != nil {
		return err
	}
	told := map[string]bool{}
	for _, r := range f.Refused {
		if !told[r.Remedy] {
			told[r.Remedy] = true
			term.WriteWrapped(w, term.Clean("to let "+report.RefusedName(&r)+" in: "+r.Remedy))
		}
	}
	return nil
}
