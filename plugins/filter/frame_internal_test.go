package filter

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// TestTheExampleOfTheABI compares the example in docs/extend/plugin-abi.md with a real
// frame, byte by byte, except for the time.
func TestTheExampleOfTheABI(t *testing.T) {
	doc, err := os.ReadFile("../../docs/extend/plugin-abi.md")
	if err != nil {
		t.Fatal(err)
	}
	_, example, ok := strings.Cut(string(doc), "## An example")
	rows := regexp.MustCompile(`(?m)^((?:[0-9a-f]{2}| |\.\.8 bytes\.\.)+)   `).FindAllStringSubmatch(example, -1)
	if !ok || len(rows) != 4 {
		t.Fatalf("%d rows of bytes in the example, want 4", len(rows))
	}
	var want []byte
	for _, row := range rows {
		text := strings.ReplaceAll(row[1], "..8 bytes..", strings.Repeat("00", 8))
		b, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
		if err != nil {
			t.Fatal(err)
		}
		want = append(want, b...)
	}
	rec := &registry.Record{Key: registry.Key{Registry: "r", Name: "web"}}
	for _, in := range []struct{ id, zone string }{{"a", "x"}, {"b", "y"}} {
		rec.Instances = append(rec.Instances, registry.Instance{ID: in.id, Zone: in.zone, Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}}})
	}
	rec.Seal(1)
	g := &generation{slots: slotsOf(&guest.Needs{Attrs: []string{guest.AttrZoneHash}})}
	i := &instance{gen: g, view: make([]byte, arenaSize)}
	e := newFrame(rec, &guest.Needs{}, false)
	e.version = 1
	if size := i.write(e, &registry.Selection{All: true}, 2, zoned("y")); size != (entryOff+len(e.part)+7)&^7 {
		t.Fatal(size)
	}
	clear(i.view[16:24]) // the time
	if got := i.view[:headerSize]; !bytes.Equal(got, want) {
		t.Errorf("the header is\n%s\nthe document says\n%s", hex.Dump(got), hex.Dump(want))
	}
	le := binary.LittleEndian
	if hash := le.Uint32(i.view[64:]); hash != zoneHash("y") || le.Uint32(i.view[68:]) != slotNumeric || le.Uint32(i.view[376:]) != hash {
		t.Errorf("slot 0 is %x, the second instance's hash %x", i.view[64:72], i.view[376:380])
	}
}

// tokened has the attributes of a request with a token.
type tokened struct{ zoned }

func (tokened) ClientToken() string { return "team-a" }

// What needs.record names follows the attributes of the request, wherever the
// record is.
func TestWhatAFilterSeesOfTheRecord(t *testing.T) {
	needs := &guest.Needs{Attrs: []string{guest.AttrToken}, Record: []string{guest.RecordKind, guest.RecordTags, "status", "packages"}}
	rec := &registry.Record{Key: registry.Key{Registry: "mcp", Name: "io.github.x/y"}, Kind: registry.KindMCP, Tags: []string{"a", "b"},
		Metadata: registry.MetadataOf(map[string]string{"packages": "npm,oci", "title": "Y"})}
	large := benchRecord(2000)
	large.Kind, large.Tags, large.Metadata = rec.Kind, rec.Tags, rec.Metadata
	for _, rec := range []*registry.Record{rec, large} {
		i := &instance{gen: &generation{slots: slotsOf(needs)}, view: make([]byte, arenaSize+maxRoom)}
		i.room = room{at: arenaSize, size: maxRoom, view: i.view[arenaSize:]}
		e := newFrame(rec, needs, true)
		if e.err != nil {
			t.Fatal(e.err)
		}
		i.write(e, &registry.Selection{All: true}, e.n, tokened{})
		if n := binary.LittleEndian.Uint16(i.view[34:]); n != 5 {
			t.Errorf("%d slots, want 5", n)
		}
		for s, want := range []string{"team-a", "mcp", "a\nb", "", "npm,oci"} {
			off, size := binary.LittleEndian.Uint32(i.view[headerSize+s*slotSize:]), binary.LittleEndian.Uint32(i.view[headerSize+s*slotSize+4:])
			if off == slotAbsent != (want == "") || want != "" && string(i.view[off:off+size]) != want {
				t.Errorf("%d instances: slot %d is %d bytes at %#x, want %q", e.n, s, size, off, want)
			}
		}
	}
}
