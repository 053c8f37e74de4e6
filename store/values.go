package store

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/edgecache/edgecache/registry"
)

// The first byte of each value is the version of its form. A value with an
// unknown version is refused: a newer program wrote it, or it is corrupt.
const (
	listVersion       = 1
	confirmedVersion  = 1
	generationVersion = 1
	recordVersion     = 1
	epochVersion      = 2 // version 1 had no Newest
	identityVersion   = 1
	numberVersion     = 1
)

// flagged begins an entry or a confirmation that has flags. These follow, and then
// the value as it is without any.
const flagged = 64

func appendFlags(dst []byte, flags registry.EntryFlags) []byte {
	if flags == 0 {
		return dst
	}
	return append(dst, flagged, byte(flags))
}

func cutFlags(value []byte) (flags registry.EntryFlags, rest []byte) {
	if len(value) < 2 || value[0] != flagged || value[1] == 0 {
		return 0, value
	}
	return registry.EntryFlags(value[1]), value[2:]
}

// errUnreadable marks values that cannot be read, although the engine found no
// damage.
var errUnreadable = errors.New("unreadable")

// A reader reads the fields of a value. After an error it returns only zeros.
type reader struct {
	rest []byte
	err  error
}

// read begins to read a value that must have the given version.
func read(value []byte, version byte) *reader {
	r := &reader{rest: value}
	if v := r.byte(); r.err == nil && v != version {
		r.err = fmt.Errorf("version %d, only version %d is known", v, version)
	}
	return r
}

func (r *reader) fail(what string) {
	if r.err == nil {
		r.err = errors.New(what)
	}
	r.rest = nil
}

func (r *reader) byte() byte {
	if r.err != nil || len(r.rest) == 0 {
		r.fail("cut short")
		return 0
	}
	b := r.rest[0]
	r.rest = r.rest[1:]
	return b
}

func (r *reader) uvarint() uint64 {
	v, n := binary.Uvarint(r.rest)
	if r.err != nil || n <= 0 || n > 1 && r.rest[n-1] == 0 {
		r.fail("a number is cut short or not in its shortest form")
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

func (r *reader) position() registry.Position { return registry.Position(r.uvarint()) }

func (r *reader) varint() int64 {
	u := r.uvarint()
	return int64(u>>1) ^ -int64(u&1)
}

func (r *reader) text() string {
	n := r.uvarint()
	if n > uint64(len(r.rest)) {
		r.fail("cut short")
		return ""
	}
	text := string(r.rest[:n])
	r.rest = r.rest[n:]
	return text
}

func (r *reader) mode() registry.Mode {
	m := registry.Mode(r.byte())
	if m > registry.ModeHard {
		r.fail(fmt.Sprintf("mode %d is not known", m))
		return 0
	}
	return m
}

// end returns the error met so far, or one if bytes are left.
func (r *reader) end(what string) error {
	if r.err == nil && len(r.rest) > 0 {
		r.err = errors.New("bytes follow the end")
	}
	if r.err != nil {
		return fmt.Errorf("%w %s: %w", errUnreadable, what, r.err)
	}
	return nil
}

// indexOf returns the index that a confirmation of this entry must have. That
// is the index of the record, or 0 if the registry does not have the name.
func indexOf(e *registry.Entry) uint64 {
	if e.Record == nil {
		return 0
	}
	return e.Record.Index
}

func appendConfirmed(dst []byte, c *registry.Confirmed) []byte {
	dst = append(appendFlags(dst, c.Flags), confirmedVersion)
	dst = binary.AppendUvarint(dst, c.Index)
	dst = binary.AppendUvarint(dst, c.Began)
	dst = binary.AppendVarint(dst, c.Verified)
	dst = append(dst, c.Empties, byte(c.Mode))
	dst = binary.AppendVarint(dst, c.Used)
	return binary.AppendVarint(dst, c.Expires)
}

// parseConfirmed reads a confirmation. It does not set the key, which is not in
// the value.
func parseConfirmed(value []byte) (c registry.Confirmed, err error) {
	c.Flags, value = cutFlags(value)
	r := read(value, confirmedVersion)
	c.Index, c.Began, c.Verified = r.uvarint(), r.uvarint(), r.varint()
	c.Empties, c.Mode = r.byte(), r.mode()
	c.Used, c.Expires = r.varint(), r.varint()
	return c, r.end("confirmation")
}

// generationAt returns the generation that one invalidation raises.
func generationAt(m registry.Mode, position registry.Position) (g registry.Generation) {
	g.Raise(m, position)
	return g
}

func appendGeneration(dst []byte, g *registry.Generation) []byte {
	dst = append(dst, generationVersion)
	for m := registry.ModeSoft; m <= registry.ModeHard; m++ {
		dst = binary.AppendUvarint(dst, uint64(g[m]))
	}
	return dst
}

func parseGeneration(value []byte) (g registry.Generation, err error) {
	r := read(value, generationVersion)
	for m := registry.ModeSoft; m <= registry.ModeHard; m++ {
		g[m] = r.position()
	}
	return g, r.end("generation")
}

// A record of the journal consists of the position at which the invalidation
// was applied here, and of its binary form as received.
func appendRecord(dst []byte, position registry.Position, raw []byte) []byte {
	return append(binary.AppendUvarint(append(dst, recordVersion), uint64(position)), raw...)
}

// parseRecord reads a record of the journal. raw is a part of value.
func parseRecord(value []byte) (position registry.Position, raw []byte, err error) {
	r := read(value, recordVersion)
	position = r.position()
	raw, r.rest = r.rest, nil
	return position, raw, r.end("record of an invalidation")
}

func appendEpoch(dst []byte, e *epochState) []byte {
	dst = append(dst, epochVersion)
	for _, n := range [...]uint64{e.Start, e.Last, e.Hard, e.Count, uint64(e.oldest), e.Newest} {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

func parseEpoch(value []byte) (e epochState, err error) {
	version := byte(epochVersion)
	if len(value) > 0 && value[0] == 1 {
		version = 1
	}
	r := read(value, version)
	e.Start, e.Last, e.Hard, e.Count, e.oldest = r.uvarint(), r.uvarint(), r.uvarint(), r.uvarint(), r.position()
	if e.Newest = e.Last; version > 1 { // version 1 does not say, so any record may be hard
		e.Newest = r.uvarint()
	}
	return e, r.end("state of an epoch")
}

func appendIdentity(dst []byte, identity string) []byte {
	return append(append(dst, identityVersion), identity...)
}

func parseIdentity(value []byte) (string, error) {
	r := read(value, identityVersion)
	identity := string(r.rest)
	r.rest = nil
	return identity, r.end("identity")
}

func appendNumber(dst []byte, n uint64) []byte {
	return binary.AppendUvarint(append(dst, numberVersion), n)
}

func parseNumber(value []byte) (uint64, error) {
	r := read(value, numberVersion)
	n := r.uvarint()
	return n, r.end("number")
}
