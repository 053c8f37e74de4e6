// Package cachetest has complete stand-ins for what a cache is wired to. A test embeds one, and
// replaces the methods that it is about.
package cachetest

import (
	"context"
	"errors"
	"io"
	"iter"

	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// Alone is the cache.Members of a node that is synced, owns all names and has no peer.
type Alone struct{}

var errNoPeer = errors.New("there is no such member")

func (Alone) Publish(*registry.Invalidation, bool)                     {}
func (Alone) Synced() bool                                             { return true }
func (Alone) Owns(registry.Key) bool                                   { return true }
func (Alone) Others() []uint64                                         { return nil }
func (Alone) Copies(context.Context, registry.Ask) []registry.PeerCopy { return nil }
func (Alone) Push([]registry.Ask)                                      {}
func (Alone) Announce(func(*ownership.Announcement))                   {}
func (Alone) Ownership() *ownership.Table                              { return nil }
func (Alone) AskToWatch(uint64, ownership.Request)                     {}
func (Alone) Returns(uint64) bool                                      { return false }

func (Alone) Await(context.Context, *registry.Invalidation, registry.Level) (registry.Confirmation, error) {
	return registry.Confirmation{}, nil
}

func (Alone) Confirmation(*registry.Invalidation) registry.Confirmation {
	return registry.Confirmation{}
}

func (Alone) OpenBody(context.Context, string, registry.Key, string, int64) (io.ReadCloser, error) {
	return nil, bodies.ErrMissing
}

func (Alone) Fetch(context.Context, registry.Ask) (registry.Copy, registry.Position, bool) {
	return registry.Copy{}, 0, false
}

func (Alone) EachCopy(context.Context, registry.Ask) iter.Seq2[registry.Copy, registry.Position] {
	return func(func(registry.Copy, registry.Position) bool) {}
}

func (Alone) CopiesOf(context.Context, uint64, registry.Ask) ([]registry.PeerCopy, bool) {
	return nil, false
}

func (Alone) FetchList(context.Context, uint64, ownership.ListRequest) (ownership.List, registry.Position, bool) {
	return ownership.List{}, 0, false
}

func (Alone) SendParcels(context.Context, uint64, func([]byte) []byte) ([]byte, error) {
	return nil, errNoPeer
}

// Origin is a cache.Origin without settings: it leaves each response as it is, and keeps none across
// a change of the configuration.
type Origin struct{}

func (Origin) DirectivesOf(rec *registry.Record) registry.Freshness  { return rec.Wishes }
func (Origin) Adopted(rec *registry.Record) *registry.Record         { return rec }
func (Origin) Disowns(*registry.Record) bool                         { return false }
func (Origin) Proves(context.Context, string) bool                   { return false }
func (Origin) MayBeList(string) bool                                 { return false }
func (Origin) Naming() *mirror.Options                               { return nil }
func (Origin) Keeps(*registry.Record) bool                           { return false }
func (Origin) WindowSources(*registry.Record) (fresh, served string) { return "", "" }
func (Origin) Grant(mirror.Claim) mirror.Grant                       { return 0 }
func (Origin) MaxBody() int64                                        { return 0 }

func (Origin) Resume(context.Context, *registry.Record, int64, io.Reader) (io.ReadCloser, error) {
	return nil, bodies.ErrMissing
}

// FetchRange implements cache.Origin.
func (Origin) FetchRange(context.Context, string) error { return errors.ErrUnsupported }
