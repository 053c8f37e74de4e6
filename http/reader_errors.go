package http

import (
	"errors"
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// withheld replaces a registry's error for a caller who may read only some names. Such
// an error can be about any name: it may quote a file, or an earlier lookup.
const withheld = "the reason is in the status of the node"

// A reworded is an error with another text. It matches what its cause matches.
type reworded struct {
	text  string
	cause error
}

func (e *reworded) Error() string { return e.text }
func (e *reworded) Unwrap() error { return e.cause }

// readableError returns the error of a lookup as a caller may read it: without secrets,
// and without the words of registries if may limits the caller to some names.
func readableError(err error, may *registry.Reads) error {
	l, ok := errors.AsType[*registry.LookupError](err)
	if !ok || !slices.ContainsFunc(l.Registries, func(o registry.Outcome) bool { return o.Err != nil }) {
		return err
	}
	shown := *l // other callers may share the error
	shown.Registries = slices.Clone(l.Registries)
	if l.Err == registry.ErrRegistryFailed || l.Err == registry.ErrRegistryTimeout {
		shown.Err = fmt.Errorf("%w, and no cached answer may be served", l.Err)
	}
	for i, o := range l.Registries {
		switch {
		case o.Err == nil:
		case may == nil:
			shown.Registries[i].Err = &reworded{outbound.Describe(o.Err), o.Err}
		default:
			shown.Registries[i].Err = &reworded{fmt.Sprintf("registry %s: %s", o.Registry, withheld), o.Err}
		}
	}
	return &shown
}
