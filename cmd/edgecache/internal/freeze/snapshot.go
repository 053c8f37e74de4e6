package freeze

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/edgecache/edgecache/registry"
)

// A snapshot has one record for each name, with the time at which the registry last confirmed it. It never changes.
// Its binary form is a stream of zstd, whose checksum covers it:
//
//	snapshot = for each record: length (uvarint), registry.AppendEntry
type snapshot struct {
	entries []*registry.Entry // sorted by name
	packed  []byte
}

// newest returns for each name the record that was confirmed last. Of two that are equally new, the higher
// revision wins, and else the earlier list.
func newest(lists ...[]*registry.Entry) []*registry.Entry {
	best := map[string]*registry.Entry{}
	for _, e := range slices.Concat(lists...) {
		if rival := best[e.Name]; rival != nil {
			if order, _ := e.Record.Revision.Compare(rival.Record.Revision); e.Verified < rival.Verified || e.Verified == rival.Verified && order <= 0 {
				continue
			}
		}
		best[e.Name] = e
	}
	list := make([]*registry.Entry, 0, len(best))
	for _, name := range slices.Sorted(maps.Keys(best)) {
		list = append(list, best[name])
	}
	return list
}

// firstOfEach sorts a list by name, and keeps the first record of each.
func firstOfEach(list []*registry.Entry) []*registry.Entry {
	slices.SortStableFunc(list, func(a, b *registry.Entry) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(list, func(a, b *registry.Entry) bool { return a.Name == b.Name })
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
func unpack(packed []byte, registryName string, share func(*registry.Record) *registry.Record) (entries []*registry.Entry, err error) {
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
		case e.Record == nil || e.Registry != registryName || e.Record.Kind != registry.KindService:
			return nil, errors.New("a snapshot has something else than the services of its registry")
		}
		e.Record, entries = share(e.Record), append(entries, e)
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
