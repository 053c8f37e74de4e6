package filter

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A slot is one attribute of the request that the guest gets in each call.
type slot struct {
	kind slotKind
	name string // of the header or parameter
}

type slotKind uint8

const (
	slotHeader slotKind = iota
	slotQuery
	slotZone
	slotZoneHash
	slotIP
	slotToken
)

var attrKinds = map[string]slotKind{
	guest.AttrZone: slotZone, guest.AttrZoneHash: slotZoneHash, guest.AttrIP: slotIP, guest.AttrToken: slotToken,
}

// slotsOf returns the slots that a manifest asks for. Their order is part of
// the ABI.
func slotsOf(n *guest.Needs) []slot {
	var list []slot
	for _, h := range n.Headers {
		list = append(list, slot{slotHeader, h})
	}
	for _, q := range n.Query {
		list = append(list, slot{slotQuery, q})
	}
	for _, a := range n.Attrs {
		list = append(list, slot{kind: attrKinds[a]})
	}
	return list
}

// variesBy returns the headers on which answers depend, and whether they depend
// on the client's address, so that no shared cache may store them.
func variesBy(n *guest.Needs) (vary string, private bool) {
	headers := append([]string(nil), n.Headers...)
	for _, a := range n.Attrs {
		if (a == guest.AttrZone || a == guest.AttrZoneHash) && !slices.Contains(headers, "edgecache-zone") {
			headers = append(headers, "edgecache-zone")
		}
		if a == guest.AttrToken && !slices.Contains(headers, "authorization") {
			headers = append(headers, "authorization")
		}
		private = true // each of these attributes comes from the address or the token, unless a header gives it
	}
	return strings.Join(headers, ", "), private
}

// text returns the value of a slot. The slot must not be a slotIP.
func (s *slot) text(attrs registry.Attrs) (text string, ok bool) {
	switch s.kind {
	case slotHeader:
		return attrs.Header(s.name)
	case slotQuery:
		return attrs.Query(s.name)
	case slotToken:
		text = attrs.ClientToken()
	default:
		text = attrs.ClientZone()
	}
	return text, text != ""
}

// write writes the value of a slot into a frame. It returns the offset and the
// length that the slot must contain.
func (s *slot) write(t *tail, attrs registry.Attrs) (off, length uint32) {
	switch s.kind {
	case slotIP:
		return t.addr(attrs.ClientIP().WithZone(""))
	case slotZone, slotZoneHash:
		return t.zone(s.kind, attrs)
	}
	text, ok := s.text(attrs)
	if !ok {
		return slotAbsent, 0
	}
	return t.text(text)
}

// A tail is the free part of a frame. The texts of attributes go there.
type tail struct {
	arena   []byte
	end     int
	tooLong bool // a text was too long, or all texts together, and is absent from the frame

	entry *entryFrame
	moved uint32  // how far behind its usual place the entry lies, see room.go
	asked bool    // the client's zone was looked up
	its   string  // the client's zone
	at    *zoneAt // where the record has this zone; nil: none of its instances is in it
}

// zone writes the client's zone. It returns the offset and the length that the
// slot must contain.
func (t *tail) zone(kind slotKind, attrs registry.Attrs) (off, length uint32) {
	if !t.asked {
		if t.asked, t.its = true, attrs.ClientZone(); t.its != "" {
			t.at = t.entry.zoneAt(t.its)
		}
	}
	switch {
	case t.its == "":
		return slotAbsent, 0
	case kind == slotZone && t.at != nil:
		return t.at.off + t.moved, uint32(len(t.its))
	case kind == slotZone:
		return t.text(t.its)
	case t.at != nil:
		return t.at.hash, slotNumeric
	}
	return zoneHash(t.its), slotNumeric
}

func (t *tail) text(text string) (off, length uint32) {
	// maxAddr bytes are left for the address, whatever else a client sends.
	// Whether a text fits depends only on the record, and on values that are part
	// of the key of verdicts.
	if len(text) > maxAttr || t.end+len(text) > inCap-maxAddr {
		t.tooLong = true
		return slotAbsent, 0
	}
	off = uint32(t.end)
	t.end += copy(t.arena[t.end:], text)
	return off, uint32(len(text))
}

func (t *tail) addr(a netip.Addr) (off, length uint32) {
	if !a.IsValid() {
		return slotAbsent, 0
	}
	if t.end+maxAddr > inCap { // the manifest asks for it many times
		t.tooLong = true
		return slotAbsent, 0
	}
	off = uint32(t.end)
	t.end += len(a.AppendTo(t.arena[t.end:t.end:inCap]))
	return off, uint32(t.end) - off
}

// nothing is the Attrs of a request that has none.
type nothing struct{}

func (nothing) Header(string) (string, bool) { return "", false }
func (nothing) Query(string) (string, bool)  { return "", false }
func (nothing) ClientIP() netip.Addr         { return netip.Addr{} }
func (nothing) ClientToken() string          { return "" }
func (nothing) ClientZone() string           { return "" }
