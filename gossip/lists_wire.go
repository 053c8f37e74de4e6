package gossip

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/netio/wire"
	"github.com/edgecache/edgecache/registry"
)

// The binary form of the frames about lists of names, which exist since minor
// version 5. The first byte is the kind. Numbers are varints. Strings and lists
// are preceded by their length.
//
//	list ask = number, bits (1 watches, 2 poll), held (ns), younger (ns), registry, fingerprint, have;
//	           optional: have tags
//	page     = number, bits (1 more, 2 same, 4 partial, 8 fresh), age (ns), watched (ns), list of names;
//	           with bit 16: digest of the tags, revision, and for each name 0, or 1 and a list of tags
//
// The answer is pages, or the frame "none" of copies. Only names, tags and "more"
// count in pages after the first. The age is the one at the arrival of the
// question, so the asker can count from when it asked.
//
// A newer version may add bits, and fields at the end of a frame.
const (
	kindListAsk = 0x60 + iota
	kindListPage

	kindListsEnd
)

// aboutLists reports whether a frame is of one of the kinds above.
func aboutLists(data []byte) bool {
	return len(data) > 0 && data[0] >= kindListAsk && data[0] < kindListsEnd
}

// A listFrame is a frame of either kind.
type listFrame struct {
	kind    byte
	number  uint64
	request ownership.ListRequest
	page    ownership.List
	more    bool // further pages follow
}

func appendDuration(dst []byte, d time.Duration) []byte {
	return binary.AppendUvarint(dst, uint64(min(max(d, 0), longest)))
}

func appendListAsk(dst []byte, number uint64, r ownership.ListRequest) []byte {
	dst = append(binary.AppendUvarint(append(dst, kindListAsk), number), packBits(r.Watches, r.Poll))
	dst = appendDuration(appendDuration(dst, r.Held), r.Younger)
	dst = wire.AppendText(appendPair(dst, r.Registry, r.Fingerprint), r.Have)
	if r.HaveTags != 0 {
		dst = binary.AppendUvarint(dst, r.HaveTags)
	}
	return dst
}

// appendListPage appends a page with the first names of a list, and returns the
// other names.
func appendListPage(dst []byte, number uint64, l ownership.List) (frame []byte, rest []string) {
	n := 0
	for size := 0; n < len(l.Names) && size < pieceBytes; n++ {
		size += 1 + len(l.Names[n]) + ownership.TagBytes(l.Tags[l.Names[n]])
	}
	tagged := l.TagsDigest != 0
	dst = append(binary.AppendUvarint(append(dst, kindListPage), number), packBits(n < len(l.Names), l.Same, l.Partial, l.Fresh, tagged))
	dst = appendDuration(appendDuration(dst, l.Age), l.Watched)
	dst = appendList(dst, l.Names[:n], wire.AppendText)
	if tagged {
		dst = appendListTags(dst, &l, l.Names[:n])
	}
	return dst, l.Names[n:]
}

func appendListTags(dst []byte, l *ownership.List, names []string) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, l.TagsDigest), uint64(l.Revision))
	for _, name := range names {
		tags, known := l.Tags[name]
		if dst = append(dst, packBits(known)); known {
			dst = appendList(dst, tags, wire.AppendText)
		}
	}
	return dst
}

func readListTags(r *wire.Reader, page *ownership.List) {
	page.TagsDigest, page.Revision, page.Tags = r.Uvarint(), uint32(r.Uvarint()), map[string][]string{}
	for _, name := range page.Names {
		if r.Byte() != 0 {
			page.Tags[name] = readList(r, "tags", 1, readText)
		}
	}
}

// parseListFrame reads a frame of either kind. The result does not refer to data.
func parseListFrame(data []byte) (f listFrame, err error) {
	r := wire.Read(data)
	f.kind, f.number = r.Byte(), r.Uvarint()
	if f.kind == kindListAsk {
		q := &f.request
		unpackBits(r.Byte(), &q.Watches, &q.Poll)
		q.Held, q.Younger = readDuration(&r), readDuration(&r)
		q.Registry, q.Fingerprint, q.Have = readText(&r), readText(&r), readText(&r)
		if r.Left() > 0 {
			q.HaveTags = r.Uvarint()
		}
	} else {
		p, tagged := &f.page, false
		unpackBits(r.Byte(), &f.more, &p.Same, &p.Partial, &p.Fresh, &tagged)
		p.Age, p.Watched = readDuration(&r), readDuration(&r)
		p.Names = readList(&r, "names", 2, func(r *wire.Reader) string { return r.Text(registry.MaxKeyName) })
		if tagged {
			readListTags(&r, p)
		}
	}
	if r.Err != nil {
		return listFrame{}, r.Failed(fmt.Sprintf("frame of kind %#x", f.kind))
	}
	return f, nil
}
