package registry

import (
	"encoding/binary"
	"errors"
	"fmt"
	"unsafe"
)

// This is the binary form of entries and invalidations, on disk and between
// peers. Its first byte is the version. An entry has exactly one form in each
// version: if bytes can be parsed, appending the result gives the same bytes.
// Version 1 of an entry has no mode.
//
//	entry        = version, length of text (4 bytes), text, documents
//	invalidation = version, origin, epoch, seq (8 bytes each), mode, selectors, versions, at
//
// The documents come last, so that the text can be read as one string without
// them. The record's strings are cut out of it.
const (
	entryVersion        = 2
	invalidationVersion = 1
)

const entryHeader = 1 + 4

// AppendEntry appends the binary form of an entry; its record must be sealed.
func AppendEntry(dst []byte, e *Entry) []byte {
	dst = appendEntryText(dst, e)
	if e.Record != nil {
		dst = append(dst, e.Record.Document...)
		for i := range e.Record.Versions {
			dst = append(dst, e.Record.Versions[i].Document...)
		}
	}
	return dst
}

// SplitEntry returns the binary form of an entry in two parts. The second is the record's own
// document, or nil, so a caller that needs the length first copies the document only once.
func SplitEntry(e *Entry) (front, document []byte) {
	front = make([]byte, 0, 512)
	if e.Record == nil || len(e.Record.Versions) > 0 {
		return AppendEntry(front, e), nil
	}
	return appendEntryText(front, e), e.Record.Document
}

// appendEntryText appends all that comes before the documents.
func appendEntryText(dst []byte, e *Entry) []byte {
	start := len(dst)
	dst = append(dst, entryVersion, 0, 0, 0, 0)
	dst = appendText(dst, e.Registry)
	dst = appendText(dst, e.Name)
	dst = binary.AppendUvarint(dst, e.Began)
	dst = binary.AppendVarint(dst, e.Verified)
	dst = append(dst, e.Empties, byte(e.Mode), byte(boolBit(e.Record != nil)))
	if e.Record != nil {
		dst = appendRecord(dst, e.Record)
	}
	binary.BigEndian.PutUint32(dst[start+1:], uint32(len(dst)-start-entryHeader))
	return dst
}

// appendRecord appends the parts of a record that clients do not see, and then
// its content.
func appendRecord(dst []byte, r *Record) []byte {
	dst = binary.AppendUvarint(dst, r.Index)
	dst = binary.AppendUvarint(dst, r.Revision.Epoch)
	dst = binary.AppendUvarint(dst, r.Revision.Order)
	dst = appendText(dst, r.Revision.Token)
	dst = appendFreshness(dst, r.Wishes)
	raws := 0
	for i := range r.Instances {
		if r.Instances[i].Raw != (Span{}) {
			raws++
		}
	}
	dst = binary.AppendUvarint(dst, uint64(raws))
	for i := range r.Instances {
		if raw := r.Instances[i].Raw; raw != (Span{}) {
			dst = binary.AppendUvarint(dst, uint64(i))
			dst = binary.AppendUvarint(dst, uint64(raw.Off))
			dst = binary.AppendUvarint(dst, uint64(raw.Len))
		}
	}
	return appendContent(dst, r)
}

// ParseEntry reads the binary form of an entry, and seals its record under the
// stored index. It computes the content hash from the bytes instead of trusting
// a stored one, because ETags name content by that hash. Nothing of the entry
// aliases data.
func ParseEntry(data []byte) (*Entry, error) { return parseEntry(data, hashBytes) }

// ParseHashedEntry is ParseEntry for bytes whose content hash this process has computed before.
func ParseHashedEntry(data []byte, hash uint64) (*Entry, error) {
	return parseEntry(data, func([]byte) uint64 { return hash })
}

func parseEntry(data []byte, hash func(content []byte) uint64) (*Entry, error) {
	if len(data) < entryHeader {
		return nil, errors.New("entry: cut short in its header")
	}
	version := data[0]
	if version == 0 || version > entryVersion {
		return nil, fmt.Errorf("entry: codec version %d, only versions 1 to %d are known", version, entryVersion)
	}
	length := binary.BigEndian.Uint32(data[1:])
	if uint64(length) > uint64(len(data)-entryHeader) {
		return nil, fmt.Errorf("entry: text of %d bytes announced, %d are there", length, len(data)-entryHeader)
	}
	text := data[entryHeader : entryHeader+int(length)]
	d := entryDecoders.Get().(*decoder)
	defer d.release()
	d.text = unsafe.String(unsafe.SliceData(text), len(text)) // sealing copies the strings out of it
	d.documents = data[entryHeader+len(text):]
	e := &Entry{Key: d.key(Key{})}
	e.Began = d.uvarint()
	e.Verified = d.varint()
	e.Empties = d.byte()
	if version > 1 {
		e.Mode = d.mode()
	}
	var content int
	if d.bool() {
		e.Record, content = parseRecord(d, e.Key)
	}
	if d.err == nil && (d.pos != len(d.text) || len(d.documents) != 0) {
		d.err = errors.New("bytes follow the end")
	}
	if d.err != nil {
		return nil, fmt.Errorf("entry: %w", d.err)
	}
	if e.Record != nil {
		e.Record.seal(hash(data[entryHeader+content:]))
	}
	return e, nil
}

// parseRecord returns a record that is not sealed, and where in the text its content begins.
func parseRecord(d *decoder, key Key) (r *Record, content int) {
	r = &Record{Key: key, Index: d.uvarint(), Revision: d.revision()}
	r.Wishes = d.freshness()
	type raw struct {
		instance uint64
		span     Span
	}
	raws := make([]raw, d.count(3))
	for i := range raws {
		raws[i] = raw{d.uvarint(), Span{Off: d.uint32(), Len: d.uint32()}}
	}
	content = d.pos
	d.content(r)
	for i, raw := range raws {
		switch {
		case raw.instance >= uint64(len(r.Instances)) || i > 0 && raw.instance <= raws[i-1].instance || raw.span == Span{}:
			d.fail("span %d: instances in rising order expected", i)
		case uint64(raw.span.Off)+uint64(raw.span.Len) > uint64(len(r.Document)):
			d.fail("span %d lies outside of the document", i)
		default:
			r.Instances[raw.instance].Raw = raw.span
		}
	}
	return r, content
}

// These are the kinds of selectors in binary form. Each selector begins with
// its kind and its registry, in every version: a program that does not know the
// kind takes the selector as one for the whole registry.
const (
	selectName = iota + 1
	selectTag
	selectPrefix
	selectRegistry
	selectAll
)

const (
	modeAt             = 1 + 3*8
	invalidationHeader = modeAt + 1

	// membersMark takes the place of the mode in records that change the
	// members of the cluster. Package gossip/protocol defines those.
	membersMark = 0x20
)

// ModeOf returns the mode in the header of a binary record. A mode that this
// program does not know counts as hard. A change of the members has ModeNone.
func ModeOf(raw []byte) Mode {
	switch {
	case !IsInvalidation(raw):
		return ModeNone
	case len(raw) <= modeAt || Mode(raw[modeAt]) != ModeSoft && Mode(raw[modeAt]) != ModeVerify:
		return ModeHard
	}
	return Mode(raw[modeAt])
}

// IsInvalidation reports whether a record of a journal is an invalidation, and
// not a change of the members.
func IsInvalidation(raw []byte) bool { return len(raw) <= modeAt || raw[modeAt] != membersMark }

// AppendInvalidation appends the binary form of an invalidation. Its mode must
// be set, and each selector must cover something.
func AppendInvalidation(dst []byte, inv *Invalidation) []byte {
	dst = append(dst, invalidationVersion)
	dst = binary.BigEndian.AppendUint64(dst, inv.Origin)
	dst = binary.BigEndian.AppendUint64(dst, inv.Epoch)
	dst = binary.BigEndian.AppendUint64(dst, inv.Seq)
	dst = append(dst, byte(inv.Mode))
	selectors := withHostMarks(inv.Selectors)
	dst = binary.AppendUvarint(dst, uint64(len(selectors)))
	for i := range selectors {
		dst = appendSelector(dst, &selectors[i])
	}
	dst = binary.AppendUvarint(dst, uint64(len(inv.Versions)))
	for _, v := range inv.Versions {
		dst = binary.AppendUvarint(dst, v.Epoch)
		dst = binary.AppendUvarint(dst, v.Order)
		dst = appendText(dst, v.Token)
	}
	if inv.Automatic && inv.Mode == ModeHard {
		// The sign stands for Automatic, because the form on disks and in nodes of 0.9 has no field for it.
		return binary.AppendVarint(dst, -inv.At)
	}
	return binary.AppendVarint(dst, inv.At)
}

func appendSelector(dst []byte, s *Selector) []byte {
	kind, text := byte(selectRegistry), ""
	switch {
	case s.Key.Name != "":
		kind, text = selectName, s.Key.Name
	case s.Tag != "":
		kind, text = selectTag, s.Tag
	case s.Prefix != "":
		kind, text = selectPrefix, s.Prefix
	case s.All:
		kind = selectAll
	}
	body := append(make([]byte, 0, 64), kind)
	body = appendText(body, s.Key.Registry)
	if kind <= selectPrefix {
		body = appendText(body, text)
	}
	return appendText(dst, string(body))
}

// ParseInvalidation reads the binary form of an invalidation. If a newer
// version wrote it, the result may cover more than was meant, but never less: a
// selector that cannot be read covers its registry or everything, and an
// unknown mode is hard. So pass on the original bytes to other nodes, not the
// parsed invalidation.
func ParseInvalidation(data []byte) (*Invalidation, error) {
	if len(data) < invalidationHeader || data[0] == 0 {
		return nil, errors.New("invalidation: version, origin, epoch, seq and mode expected first")
	}
	inv := &Invalidation{
		Origin: binary.BigEndian.Uint64(data[1:]),
		Epoch:  binary.BigEndian.Uint64(data[9:]),
		Seq:    binary.BigEndian.Uint64(data[17:]),
		Mode:   Mode(data[modeAt]),
	}
	if inv.Mode > ModeHard || inv.Mode == ModeNone {
		inv.Mode = ModeHard
	}
	if data[0] != invalidationVersion {
		inv.Selectors = []Selector{{All: true}}
		return inv, nil
	}
	d := decoder{text: string(data[invalidationHeader:])}
	for range d.count(2) {
		inv.Selectors = append(inv.Selectors, parseSelector(d.string()))
	}
	for range d.count(3) {
		inv.Versions = append(inv.Versions, d.revision())
	}
	if inv.At = d.varint(); inv.At < 0 && inv.Mode == ModeHard {
		inv.At, inv.Automatic = -inv.At, true
	}
	switch {
	case d.err != nil:
	case d.pos != len(d.text):
		d.err = errors.New("bytes follow the end")
	case inv.Versions != nil && len(inv.Versions) != len(inv.Selectors):
		d.err = fmt.Errorf("%d versions of %d selectors", len(inv.Versions), len(inv.Selectors))
	}
	if d.err != nil {
		return nil, fmt.Errorf("invalidation %s: %w", inv.ID(), d.err)
	}
	if inv.Versions == nil { // a watch knows no hosts
		inv.Selectors = withHosts(inv.Selectors)
	}
	return inv, nil
}

func parseSelector(body string) Selector {
	d := decoder{text: body}
	kind := d.byte()
	s := Selector{Key: Key{Registry: d.string()}}
	if d.err != nil {
		return Selector{All: true}
	}
	var text string
	if kind >= selectName && kind <= selectPrefix {
		text = d.string()
	}
	readable := d.err == nil && d.pos == len(body)
	switch {
	case kind == selectName && readable && text != "":
		s.Key.Name = text
	case kind == selectTag && readable && text != "":
		s.Tag = text
	case kind == selectPrefix && readable && text != "":
		s.Prefix = text
	default:
		s.All = kind == selectAll && readable || s.Key.Registry == ""
	}
	return s
}
