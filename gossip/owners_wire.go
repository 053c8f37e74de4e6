package gossip

import (
	"encoding/binary"
	"fmt"

	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/netio/wire"
)

// The binary form of the frames about ownership.
// The first byte is the kind. Numbers are varints. Strings and lists are
// preceded by their length.
//
//	announcement = bits (1 draining, 2 new shapes, 4 starting, 8 crowded, 16 returns, 32 full, 64 hashed URLs), list of capabilities (registries), list of capabilities (feeds), list of plugins,
//	               list of texts (certificates that end),
//	               list of texts (mirrors that it serves), disk, rebalanced, size
//	capability   = name, fingerprint, bits (1 reaches, 2 watches, 4 whole, 8 follows, 16 replicated), term, trouble
//	plugin       = name, fingerprint
//	request      = registry, fingerprint, list of names
//	reply        = registry, fingerprint, term, list of watch leases
//	watch lease  = name, for (ns), trouble
//
// A newer version may add bits, and fields at the end of a frame.
const (
	kindAnnouncement = 0x58 + iota
	kindRequest
	kindReply

	kindOwnershipEnd
)

// The fewest bytes that an element of a list can take.
const (
	leastCapability = 5
	leastPlugin     = 2
	leastWatchLease = 3
)

// aboutOwnership reports whether a frame is of one of the kinds above.
func aboutOwnership(data []byte) bool {
	return len(data) > 0 && data[0] >= kindAnnouncement && data[0] < kindOwnershipEnd
}

// packBits returns a byte whose lowest bit is the first argument.
func packBits(bits ...bool) (b byte) {
	for i, on := range bits {
		if on {
			b |= 1 << i
		}
	}
	return b
}

func unpackBits(b byte, bits ...*bool) {
	for i, on := range bits {
		*on = b&(1<<i) != 0
	}
}

func appendList[T any](dst []byte, list []T, one func([]byte, T) []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, element := range list {
		dst = one(dst, element)
	}
	return dst
}

func readList[T any](r *wire.Reader, what string, least int, one func(*wire.Reader) T) (list []T) {
	for n := r.Count(what, least); n > 0 && r.Err == nil; n-- {
		list = append(list, one(r))
	}
	return list
}

func appendPair(dst []byte, a, b string) []byte { return wire.AppendText(wire.AppendText(dst, a), b) }

func readText(r *wire.Reader) string { return r.Text(r.Left()) }

func appendAnnouncement(dst []byte, a *ownership.Announcement) []byte {
	const hashesURLs = true // without this bit, a member of 0.9 would put the URLs of writes on the disks in plain text
	dst = append(dst, kindAnnouncement, packBits(a.Draining, false, a.Starting, a.Crowded, a.Returns, a.Full, hashesURLs))
	dst = appendList(appendList(dst, a.Registries, appendCapability), a.Feeds, appendCapability)
	dst = appendList(dst, a.Plugins, func(dst []byte, p ownership.Plugin) []byte { return appendPair(dst, p.Name, p.Fingerprint) })
	dst = appendList(appendList(dst, a.Certificates, wire.AppendText), a.Serves, wire.AppendText)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, a.Disk), a.Rebalanced)
	return binary.AppendUvarint(dst, a.Size)
}

func appendCapability(dst []byte, d ownership.Capability) []byte {
	dst = append(appendPair(dst, d.Name, d.Fingerprint), packBits(d.Reaches, d.Watches, d.Whole, d.Follows, d.Replicated))
	return wire.AppendText(binary.AppendUvarint(dst, d.Term), d.Trouble)
}

func readCapability(r *wire.Reader) ownership.Capability {
	d := ownership.Capability{Name: readText(r), Fingerprint: readText(r)}
	unpackBits(r.Byte(), &d.Reaches, &d.Watches, &d.Whole, &d.Follows, &d.Replicated)
	d.Term, d.Trouble = r.Uvarint(), readText(r)
	return d
}

func appendRequest(dst []byte, r ownership.Request) []byte {
	return appendList(appendPair(append(dst, kindRequest), r.Registry, r.Fingerprint), r.Names, wire.AppendText)
}

func appendReply(dst []byte, r ownership.Reply) []byte {
	dst = binary.AppendUvarint(appendPair(append(dst, kindReply), r.Registry, r.Fingerprint), r.Term)
	return appendList(dst, r.WatchLeases, func(dst []byte, p ownership.WatchLease) []byte {
		return wire.AppendText(binary.AppendUvarint(wire.AppendText(dst, p.Name), uint64(max(p.For, 0))), p.Trouble)
	})
}

// parseOwnershipFrame reads a frame of any of these kinds. It returns a
// *ownership.Announcement, an ownership.Request or an ownership.Reply, which does not refer to
// data.
func parseOwnershipFrame(data []byte) (frame any, err error) {
	r := wire.Read(data)
	kind := r.Byte()
	switch kind {
	case kindAnnouncement:
		a := &ownership.Announcement{}
		var unused bool // releases up to 0.9 set this bit
		unpackBits(r.Byte(), &a.Draining, &unused, &a.Starting, &a.Crowded, &a.Returns, &a.Full)
		a.Registries, a.Feeds = readList(&r, "registries", leastCapability, readCapability), readList(&r, "feeds", leastCapability, readCapability)
		a.Plugins = readList(&r, "plugins", leastPlugin, func(r *wire.Reader) ownership.Plugin {
			return ownership.Plugin{Name: readText(r), Fingerprint: readText(r)}
		})
		a.Certificates = readList(&r, "certificates", 1, readText)
		a.Serves = readList(&r, "mirrors", 1, readText)
		a.Disk, a.Rebalanced, a.Size = r.Uvarint(), r.Uvarint(), r.Uvarint()
		frame = a
	case kindRequest:
		frame = ownership.Request{Registry: readText(&r), Fingerprint: readText(&r), Names: readList(&r, "names", 1, readText)}
	case kindReply:
		frame = ownership.Reply{Registry: readText(&r), Fingerprint: readText(&r), Term: r.Uvarint(),
			WatchLeases: readList(&r, "watch leases", leastWatchLease, func(r *wire.Reader) ownership.WatchLease {
				return ownership.WatchLease{Name: readText(r), For: readDuration(r), Trouble: readText(r)}
			})}
	}
	if r.Err != nil {
		return nil, r.Failed(fmt.Sprintf("frame of kind %#x", kind))
	}
	return frame, nil
}
