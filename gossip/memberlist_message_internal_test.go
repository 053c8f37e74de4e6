package gossip

import (
	"bytes"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

func invalidationOf(t *testing.T, id protocol.RecordID, selectors ...registry.Selector) protocol.Record {
	t.Helper()
	raw := registry.AppendInvalidation(nil, &registry.Invalidation{Origin: uint64(id.Origin), Epoch: id.Epoch, Seq: id.Seq,
		Mode: registry.ModeHard, Selectors: selectors})
	r, err := protocol.ParseRecord(raw)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestMessages(t *testing.T) {
	id := protocol.RecordID{EpochID: protocol.EpochID{Origin: 7, Epoch: 9}, Seq: 11}
	short := invalidationOf(t, id, registry.Selector{Tag: "edge"})
	msg := appendMessage(nil, short, longestSent)
	inv, got, err := parseMessage(msg)
	if err != nil || got != id {
		t.Fatalf("a record is read as %+v of %s, %v", inv, got, err)
	}
	clear(msg) // as memberlist does when it uses its buffer again
	if !bytes.Equal(registry.AppendInvalidation(nil, inv), short.Raw) {
		t.Errorf("a record is read as %+v", inv)
	}
	long := invalidationOf(t, id, registry.Selector{Tag: strings.Repeat("x", 700)}, registry.Selector{Tag: strings.Repeat("y", 700)})
	msg = appendMessage(nil, long, longestSent)
	if len(msg) > 100 {
		t.Errorf("a long record has a message of %d bytes, its id alone expected", len(msg))
	}
	if inv, got, err := parseMessage(msg); err != nil || inv != nil || got != id {
		t.Errorf("a long record is read as %+v of %s, %v", inv, got, err)
	}
	if inv, got, err := parseMessage([]byte{99, 1, 2}); inv != nil || got.Seq != 0 || err != nil {
		t.Errorf("a kind of a newer version: %v, %v", inv, err)
	}
	change := protocol.AppendChange(nil, id, protocol.Member{ID: 7, Out: true, Name: "edge-7"})
	for name, bad := range map[string][]byte{
		"empty": {}, "no record": {messageRecord}, "a change of the members": append([]byte{messageRecord}, change...),
		"half an id": msg[:12], "sequence 0": append([]byte{messageID}, make([]byte, 24)...),
		"a sequence that overflows": append([]byte{messageID}, bytes.Repeat([]byte{0xff}, 24)...),
		"no selectors":              append([]byte{messageRecord}, short.Raw[:27]...),
	} {
		if e, _, err := parseMessage(bad); err == nil {
			t.Errorf("%s is read as %+v", name, e)
		}
	}
}

func TestMeta(t *testing.T) {
	want := protocol.Hello{Node: 7, Address: "10.0.0.1:7402", Name: "edge-1", Version: "1.2.3", Zone: "eu-1a"}
	meta := appendMeta(nil, want, 512)
	if got, err := parseMeta(append(meta, "\x03new"...)); err != nil || got != want {
		t.Errorf("%+v, %v; want %+v", got, err, want)
	}
	want.Zone = strings.Repeat("z", 200)
	meta = appendMeta(nil, want, 100)
	want.Zone = ""
	if got, err := parseMeta(meta); err != nil || got != want || len(meta) > 100 {
		t.Errorf("%+v of %d bytes, %v; want all but the zone", got, len(meta), err)
	}
	for _, bad := range []string{"", "\x01short", "\x01\x00\x00\x00\x00\x00\x00\x00\x07\x09cut"} {
		if _, err := parseMeta([]byte(bad)); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}
