package mirror

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// A Selection is a digest of a request's values for the harmless headers that a response's Vary
// names (RFC 9111, section 4.1). It is zero if the request has none of them.
//
// Nobody knows those headers before the first response. So that one is stored under the request's
// name, with its selection. A request that finds another selection there adds its own to the name.
type Selection [signatureSize]byte

// SelectionOf returns the selection of a request. It does not allocate for usual headers.
func SelectionOf(unkeyed []string, h Fields) Selection {
	text := make([]byte, 0, 1<<10)
	for _, name := range unkeyed {
		for _, f := range h {
			if f.Name == name {
				text = appendLine(text, f)
			}
		}
	}
	if len(text) == 0 {
		return Selection{}
	}
	sum := sha256.Sum256(text)
	return Selection(sum[:])
}

func (s Selection) text() string { return hex.EncodeToString(s[:]) }

// AppendSelection makes a name that of the response for one selection.
func AppendSelection(name []byte, s Selection) []byte {
	return hex.AppendEncode(append(appendSeparator(name), selectionKey+"="...), s[:])
}

// UpToSelection returns a name as [AppendSelection] has left it, or "" if it has no selection.
func UpToSelection(name string) string {
	_, after, found := strings.Cut(name[len(Spelling(name)):], selectionKey+"=")
	if !found || len(after) < 2*signatureSize {
		return ""
	}
	return name[:len(name)-len(after)+2*signatureSize]
}

// MarkSelection notes in the header for [Options.NewRecord] for which selection the response was made.
func MarkSelection(header http.Header, s Selection) {
	if s != (Selection{}) {
		header[selectionKey] = []string{s.text()}
	}
}

// SelectionText returns what [MarkSelection] has noted of a record, or "".
func SelectionText(rec *registry.Record) string {
	text, _ := rec.Metadata.Get(selectionKey)
	return text
}

// NameOfSelection is [AppendSelection] for a [SelectionText]. It returns "" for a name with a digest, which only its request can extend.
func NameOfSelection(name, text string) string {
	decoded, err := hex.DecodeString(text)
	if err != nil || Spelling(name) != name {
		return ""
	}
	var s Selection
	copy(s[:], decoded)
	return string(AppendSelection([]byte(name), s))
}

// Displaces reports whether a response is only another variant than held, and says nothing against that. Both may
// be nil. They get the same name if each is the first of its URL that some node or request knows of.
func Displaces(rec, held *registry.Record) bool {
	if rec == nil || held == nil {
		return false
	}
	same := func(key string) bool {
		ours, _ := rec.Metadata.Get(key)
		theirs, _ := held.Metadata.Get(key)
		return ours == theirs
	}
	areVariants := !same(selectionKey) && variesAlike(rec, held) && same(fromKey) && Status(rec) != 0 && Status(held) != 0
	return areVariants && variant.Apply(AnswerOf(rec), HeldOf(held, variant.OtherHeaders)) == variant.MoveAside
}

// variesAlike reports whether the same headers keep the clients of two responses apart. Those that stay
// with their addresses do so in whichever header a client's address has come, and without any.
func variesAlike(a, b *registry.Record) bool {
	ofA, _ := a.Metadata.Get("Vary")
	ofB, _ := b.Metadata.Get("Vary")
	if AudienceOf(a).GoesByAddress() && AudienceOf(b).GoesByAddress() {
		return withoutAddressesLine(ofA) == withoutAddressesLine(ofB)
	}
	return ofA == ofB
}

// selectionIn is the reverse of [MarkSelection]. It returns false if these options cannot use the record.
func (o *Options) selectionIn(rec *registry.Record) (Selection, bool) {
	digest, marked := rec.Metadata.Get(selectionKey)
	s, err := hex.DecodeString(digest)
	if err != nil || len(s) != signatureSize || o.Former {
		return Selection{}, !marked
	}
	return Selection(s), true
}

// withContent changes and sorts the metadata of a record, and sets statusKey or bodyKey in place of the other. A record with a
// selection has them under other keys. It has a reason too, as does one with bodyKey, because disks and nodes of 0.9 have that form.
func withContent(meta registry.Metadata, key, value string) registry.Metadata {
	var why Reason
	meta = slices.DeleteFunc(meta, func(p registry.Pair) bool {
		switch p.Key {
		case statusKey, bodyKey, selectionKey + statusKey, selectionKey + bodyKey, whyKey:
			return true
		case selectionKey:
			if p.Value != "" {
				why = ReasonVary
			}
		}
		return false
	})
	content := registry.Pair{Key: key, Value: value}
	if why != "" {
		content.Key = selectionKey + key
	}
	if key == bodyKey {
		why = ReasonSize
	}
	if meta = append(meta, content); why != "" {
		meta = append(meta, registry.Pair{Key: whyKey, Value: string(why)})
	}
	slices.SortFunc(meta, func(a, b registry.Pair) int { return strings.Compare(a.Key, b.Key) })
	return meta
}

// content returns what withContent has set. These keys sort before all names of headers that begin with a letter,
// so it reads only a few pairs.
func content(rec *registry.Record, key string) (value string, found bool) {
	for _, p := range rec.Metadata {
		switch {
		case p.Key == key:
			return p.Value, true
		case strings.TrimPrefix(p.Key, selectionKey) == key:
			value, found = p.Value, true
		case p.Key != "" && p.Key[0] > ':':
			return value, found
		}
	}
	return value, found
}

// Unkeyed returns the request headers by which a response with this header varies, and which names lack.
func (o *Options) Unkeyed(response http.Header) []string { return o.unkeyed(response["Vary"]) }

func (o *Options) unkeyed(vary []string) (names []string) {
	for member := range headers.Members(vary...) {
		name := http.CanonicalHeaderKey(member)
		if name == "*" || o.RoleOf(Field{Name: name}) == RoleHarmless {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
