package http

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

const (
	// syncedEvery is how often a watch with view=names says that it is complete.
	// A client that hears nothing for longer cannot trust what it holds.
	syncedEvery = 5 * time.Second
	// lookEvery is how often the watch looks whether the node itself still hears
	// of all changes.
	lookEvery = time.Second
)

// sendNotices sends what may have changed, until ctx ends or the server
// closes. It fetches nothing, so it is cheap for the node, and an event
// is on its way before anybody has asked for the new answer.
func (s *Server) sendNotices(ctx context.Context, out *eventWriter, from registry.Notices, filters *filterSet, may *registry.Reads, size *footprint) {
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	out.write("retry: 1000\n\n")
	reset, synced := !from.Resumed(), false
	var said time.Time // when the client last heard that the watch is complete
	var notices []registry.Notice
	for suffix := filters.suffix(may); out.err == nil; {
		if filters.outdated() {
			filters = s.reader.filterSet.Load()
			reset, suffix = true, filters.suffix(may)
		}
		taken, token, missed := from.Take(notices[:0])
		if ctx.Err() != nil {
			return
		}
		notices, token = taken, suffix.id(token)
		size.names.Store(int64(cap(notices)))
		whole := from.Synced()
		if reset || missed || synced && !whole {
			out.event("reset", "", onePiece("{}"))
			reset, synced = false, false
		}
		for i := range notices {
			id := ""
			if i == len(notices)-1 {
				id = token
			}
			out.event("change", id, onePiece(asString(appendNotice(nil, &notices[i]))))
		}
		switch due := time.Since(said) >= syncedEvery; {
		case whole && (due || !synced):
			out.event("synced", token, onePiece("{}"))
			synced, said = true, time.Now()
		case due:
			out.write(": ping\n\n")
			said = time.Now()
		}
		out.flush()
		select {
		case <-from.Wake():
		case <-look.C:
		case <-filters.replaced:
		case <-ctx.Done():
		case <-s.drained:
			return
		}
	}
}

// admittedNotices lack the names that a filter denies.
type admittedNotices struct {
	registry.Notices
	server *Server
	by     *fixedAttrs
}

// Take tells of the whole registry in place of a name that the filters may have allowed
// before its change, because the client may hold it.
func (a *admittedNotices) Take(buf []registry.Notice) (notices []registry.Notice, token string, reset bool) {
	all, token, reset := a.Notices.Take(buf)
	r := a.server.reader
	if !r.denies("") {
		return all, token, reset
	}
	by, notices := a.by.rezoned(a.server), all[:0]
	ctx, cancel := context.WithTimeout(a.server.base, recordPatience)
	defer cancel()
	var wholes []registry.Notice
	for _, n := range all {
		denied, byName := a.judge(ctx, n.Selector.Key, by)
		whole := registry.Notice{Selector: registry.Selector{Key: registry.Key{Registry: n.Selector.Key.Registry}}, Mode: n.Mode}
		switch {
		case !denied:
			notices = append(notices, n)
		case !byName && !slices.Contains(wholes, whole):
			wholes = append(wholes, whole)
		}
	}
	return append(notices, wholes...), token, reset
}

// judge reports whether a filter denies a name, and whether its record can play no part in
// that. A key without a registry stands for the name in each.
func (a *admittedNotices) judge(ctx context.Context, key registry.Key, by caller) (denied, byName bool) {
	if key.Name == "" {
		return false, false
	}
	r, registries := a.server.reader, []string{key.Registry}
	if key.Registry == "" {
		registries = a.server.deps.RegistryNames()
	}
	for _, in := range registries {
		kind := r.kindOf(in)
		var out registry.Result
		if err := r.admit(ctx, registry.Key{Registry: in, Name: key.Name}, kind, by, &out); err != nil {
			lasting := errors.Is(err, registry.ErrDenied) && !out.Selection.Unsteady
			return true, lasting && key.Registry != "" && hasOnlyAName(kind)
		}
	}
	return false, false
}

// appendNotice appends the data of an event. It has the name, tag or prefix
// that is concerned. Without any of them, it is about the whole registry.
func appendNotice(dst []byte, n *registry.Notice) []byte {
	start := len(dst)
	field := func(name, value string) {
		if value != "" {
			dst = registry.AppendString(append(append(append(dst, `,"`...), name...), `":`...), value)
		}
	}
	switch name := cmp.Or(n.Selector.Key.Name, n.Selector.Prefix); {
	case !n.OfMirror:
		field("name", n.Selector.Key.Name)
		field("prefix", n.Selector.Prefix)
		field("tag", n.Selector.Tag)
	case name == "":
		field("tag", mirror.ShownTag(n.Selector.Tag))
	default:
		url, _ := mirror.URLOf(name)
		if n.Selector.ByKey() || strings.Contains(name, "#") {
			field("url", url)
		} else {
			field("prefix", url)
		}
	}
	if n.OfMirror {
		field("host", n.Selector.Host)
	}
	field("registry", n.Selector.Key.Registry)
	if n.Mode != registry.ModeNone {
		field("mode", n.Mode.String())
	}
	if n.Index != 0 {
		dst = strconv.AppendUint(append(dst, `,"index":`...), n.Index, 10)
	}
	if n.By != nil {
		by, _ := json.Marshal(n.By) // it has only strings
		dst = append(append(dst, `,"by":`...), by...)
	}
	if len(dst) == start {
		return append(dst, "{}"...)
	}
	dst[start] = '{'
	return append(dst, '}')
}
