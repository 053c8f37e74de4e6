package freeze

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/edgecache/edgecache/node/history"
	"github.com/edgecache/edgecache/registry"
)

// A snapshot has one record for each name, with the time at which the registry last confirmed it. It never changes.
// Its binary form is a stream of zstd, whose checksum covers it:
//
//	snapshot = for each record: length (uvarint), registry.AppendEntry
type snapshot struct {
	entries []*registry.Entry // sorted by name
	packed  []byte            // it may be a part of the store's record, so nobody may write to it
}

// newest returns for each name the record that was confirmed last, unless a member has seen the name deleted since.
func (k *Keeper) newest(lists ...[]*registry.Entry) []*registry.Entry {
	return slices.DeleteFunc(history.Newest(k.cache.Normal, lists...), isDeletion)
}

func isDeletion(e *registry.Entry) bool { return e.Record == nil }

// byName returns the first entry of each name in a list, by its normal spelling.
func (k *Keeper) byName(list []*registry.Entry) map[string]*registry.Entry {
	first := make(map[string]*registry.Entry, len(list))
	for _, e := range slices.Backward(list) {
		first[k.cache.Normal(e.Key).Name] = e
	}
	return first
}

// firstOfEach sorts a list by name, and keeps the first record of each.
func (k *Keeper) firstOfEach(list []*registry.Entry) []*registry.Entry {
	return slices.SortedFunc(maps.Values(k.byName(list)), func(a, b *registry.Entry) int { return strings.Compare(a.Name, b.Name) })
}

// missing returns how many services in a scope the registry lists, and a snapshot lacks.
func (k *Keeper) missing(scope registry.FreezeScope, entries []*registry.Entry) int {
	listed := k.cache.Listed(scope)
	for _, e := range entries {
		delete(listed, k.cache.Normal(e.Key).Name)
	}
	if len(listed) > 0 { // A member hears of a deletion before it gets the next list.
		own, _, _ := k.own(scope, time.Time{}) // without these, the list counts
		for _, e := range own {
			if isDeletion(e) {
				delete(listed, k.cache.Normal(e.Key).Name)
			}
		}
	}
	return len(listed)
}

// costOf returns the memory that frozen records need on a node that shares none of them with its cache.
func costOf(entries ...*registry.Entry) (bytes int) {
	for _, e := range entries {
		bytes += bytesOfName + e.Record.Size()
	}
	return bytes
}

// roomFor returns the memory that the freezes which outlast a request leave to its records. An eighth stays free for the binary
// form, and so that a later freeze of a few services fits. A request has at least the room of those that it replaces.
func (k *Keeper) roomFor(r *registry.FreezeRequest) int {
	k.mu.Lock()
	defer k.mu.Unlock()
	free, replaced := k.cache.FrozenLimit()-k.book.cost, 0
	for _, h := range k.book.endedBy(selectorOf(r), end{Command: math.MaxUint64}) {
		free += len(h.snapshot.packed) + h.cost
		replaced += h.cost
	}
	return max(free/8*7, replaced)
}

// fitMemory returns those records of a request for which memory has room, and notes in a report how many stay unfrozen.
// It prefers the records that undo a change, and among these the services in memory, which clients use.
func (k *Keeper) fitMemory(report *registry.FreezeReport, r *registry.FreezeRequest, entries []*registry.Entry) []*registry.Entry {
	room := k.roomFor(r)
	if costOf(entries...) <= room {
		return entries
	}
	own, _, _ := k.own(r.FreezeScope, time.Time{}) // without these, only the order is worse
	current := k.byName(own)
	var used, unused, same []*registry.Entry
	for _, e := range entries {
		switch now := current[k.cache.Normal(e.Key).Name]; {
		case now != nil && !isDeletion(now) && now.Mode == registry.ModeNone && haveSameContent(e.Record, now.Record):
			same = append(same, e)
		case k.cache.Peek(e.Key) != nil:
			used = append(used, e)
		default:
			unused = append(unused, e)
		}
	}
	fitting := slices.DeleteFunc(slices.Concat(used, unused, same), func(e *registry.Entry) bool {
		isTooLarge := costOf(e) > room
		if !isTooLarge {
			room -= costOf(e)
		}
		return isTooLarge
	})
	report.Unfitting = len(entries) - len(fitting)
	return k.firstOfEach(fitting)
}

// mostChanges is how many changes a report names.
const mostChanges = 100

// compare notes in a report how the answers of this member change if some records of a scope are frozen or, with isEnd, no longer are.
func (k *Keeper) compare(report *registry.FreezeReport, scope registry.FreezeScope, entries []*registry.Entry, isEnd bool) {
	own, _, _ := k.own(scope, time.Time{}) // what cannot be read counts as unknown
	if !isEnd {
		frozen, _, _ := k.frozenIn(scope)
		for _, e := range frozen {
			e.Mode = registry.ModeNone
		}
		own = append(frozen, own...)
	}
	others, listed := k.byName(own), k.cache.Listed(scope)
	for _, e := range entries {
		name := k.cache.Normal(e.Key).Name
		other, change := others[name], registry.ServiceChange{Name: e.Name, Before: -1, After: e.Record.Healthy()}
		switch {
		case other == nil && (listed == nil || listed[name]):
			report.Unknown++
			continue
		case other == nil || isDeletion(other):
		case !haveSameContent(e.Record, other.Record):
			change.Before = other.Record.Healthy()
		case other.Mode > registry.ModeNone:
			report.Unknown++
			continue
		default:
			continue
		}
		if isEnd {
			change.Before, change.After = change.After, change.Before
		}
		if report.Changed++; len(report.Changes) < mostChanges {
			report.Changes = append(report.Changes, change)
		}
	}
}

// haveSameContent compares two records of one name. Their hashes also cover its spelling.
func haveSameContent(a, b *registry.Record) bool {
	return a.Hash() == b.Hash() || a.Key != b.Key && reflect.DeepEqual(a.Instances, b.Instances)
}

func pack(entries []*registry.Entry) []byte {
	var packed bytes.Buffer
	out, _ := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithZeroFrames(true)) // the options are valid
	var entry, length []byte
	for _, e := range entries {
		entry = registry.AppendEntry(entry[:0], e)
		length = binary.AppendUvarint(length[:0], uint64(len(entry)))
		_, _ = out.Write(length) // a buffer takes everything
		_, _ = out.Write(entry)
	}
	_ = out.Close()
	return packed.Bytes()
}

// longestEntry is far above any record, and keeps a damaged length from taking the memory.
const longestEntry = 256 << 20

// unpack returns the records of a registry. share returns an equal record that is in memory already, or its argument.
func unpack(packed []byte, registryName string, share func(*registry.Record) *registry.Record) ([]*registry.Entry, error) {
	entries, err := unpackPart(packed, registryName, share)
	if slices.ContainsFunc(entries, isDeletion) {
		return nil, errors.New("a snapshot has a name without a record")
	}
	return entries, err
}

// unpackPart is unpack for what one member adds to a snapshot, which has deletions too.
func unpackPart(packed []byte, registryName string, share func(*registry.Record) *registry.Record) (entries []*registry.Entry, err error) {
	unpacked, err := zstd.NewReader(bytes.NewReader(packed), zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer unpacked.Close()
	for in := bufio.NewReader(unpacked); ; {
		e, err := readEntry(in)
		switch {
		case err == io.EOF && len(packed) > 0:
			return entries, nil
		case err != nil:
			return nil, fmt.Errorf("a snapshot is damaged: %w", err)
		case e.Registry != registryName || e.Record != nil && e.Record.Kind != registry.KindService:
			return nil, errors.New("a snapshot has something else than the services of its registry")
		case e.Record != nil:
			e.Record = share(e.Record)
		}
		entries = append(entries, e)
	}
}

func readEntry(in *bufio.Reader) (*registry.Entry, error) {
	length, err := binary.ReadUvarint(in)
	if err != nil {
		return nil, err
	}
	if length > longestEntry {
		return nil, fmt.Errorf("a record of %d bytes", length)
	}
	entry := make([]byte, length)
	if _, err := io.ReadFull(in, entry); err != nil {
		return nil, fmt.Errorf("it ends within a record: %w", err)
	}
	return registry.ParseEntry(entry)
}
