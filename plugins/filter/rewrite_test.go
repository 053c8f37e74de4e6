package filter_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// edits returns a request whose header tells the guest rewrite.wat what to
// return, and what to write to out.
func edits(verdict uint64, out ...uint32) *request {
	text := binary.LittleEndian.AppendUint64(nil, verdict)
	for _, n := range out {
		text = binary.LittleEndian.AppendUint32(text, n)
	}
	return &request{headers: map[string]string{"x-edits": string(text)}}
}

const cacheable = 1 << 8

func rewriting(t *testing.T) *filter.Filter {
	o := hostile("rewrite")
	o.Manifest, o.Pool, o.May = "../testdata/hostile/rewrite.yaml", 1, []guest.May{guest.MayDrop, guest.MayRewrite}
	return newFilter(t, o)
}

func documented(doc string, instances int) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Registry: "mcp", Name: "io.github.x/y"}, Kind: registry.KindMCP, Document: []byte(doc)}
	rec.Versions = []registry.Version{{Version: "1", Document: []byte(`{"v":1}`)}}
	rec.Instances = sealed(instances).Instances
	rec.Seal(1)
	return rec
}

func TestADocumentIsRewritten(t *testing.T) {
	f := rewriting(t)
	var rec *registry.Record
	for name, test := range map[string]struct {
		from *request
		want string
	}{
		"unchanged":       {edits(0 | cacheable), `{"a":"b"}`},
		"no changes":      {edits(4 | cacheable), `{"a":"b"}`},
		"a copy":          {edits(4|1<<32, 2, 3, 65536+16, 1, 'a'), `{"a":"b"}`},
		"two changes":     {edits(4|cacheable|2<<32, 2, 3, 65536+32, 3, 6, 7, 65536+36, 1, 'x'|'y'<<8|'z'<<16, '7'), `{"xyz":"7"}`},
		"put in":          {edits(4|cacheable|1<<32, 1, 1, 65536+16, 8, '"'|'k'<<8|'"'<<16|':'<<24, '1'|' '<<8|' '<<16|','<<24), `{"k":1  ,"a":"b"}`},
		"left out":        {edits(4|cacheable|1<<32, 1, 8, 0, 0), `{}`},
		"everything anew": {edits(4|cacheable|1<<32, 0, 9, 65536+16, 2, '7'|'1'<<8), `71`},
	} {
		rec = documented(`{"a":"b"}`, 0)
		calls := f.Status().Calls
		var first []byte
		for round := range 3 {
			doc, err := f.Rewrite(test.from, rec, registry.OwnDocument, rec.Document)
			if err != nil || string(doc) != test.want {
				t.Fatalf("%s: %s, %v, want %s", name, doc, err, test.want)
			}
			if string(doc) == string(rec.Document) && &doc[0] != &rec.Document[0] {
				t.Errorf("%s: the document is a copy, so its ETag would change", name)
			}
			if round == 0 {
				first = doc
			} else if name != "a copy" && &doc[0] != &first[0] {
				t.Errorf("%s: a result that is cacheable was not kept", name)
			}
		}
		if calls = f.Status().Calls - calls; (calls == 1) != (name != "a copy") {
			t.Errorf("%s: the guest was called %d times", name, calls)
		}
	}
	if doc, err := f.Rewrite(edits(4|1<<32, 5, 6, 65536+16, 1, '2'), rec, 0, rec.Versions[0].Document); err != nil || string(doc) != `{"v":2}` {
		t.Errorf("of a version: %s, %v", doc, err)
	}
	hit := edits(4|cacheable|1<<32, 1, 8, 0, 0)
	if n := testing.AllocsPerRun(100, func() { _, _ = f.Rewrite(hit, rec, registry.OwnDocument, rec.Document) }); n != 0 {
		t.Errorf("%v allocations for a result that was kept, want none", n)
	}
}

func TestARewrittenDocumentIsCharged(t *testing.T) {
	const size = 16 << 10
	f, rec, b := rewriting(t), documented(`{"a":"`+strings.Repeat("b", size)+`"}`, 0), registry.NewBudget(func() {})
	b.Hold(rec)
	if _, err := f.Rewrite(edits(cacheable), rec, registry.OwnDocument, rec.Document); err != nil || b.Bytes() > size/8 {
		t.Errorf("%d bytes for a document that stays as it is, %v", b.Bytes(), err)
	}
	for round := range 2 {
		if _, err := f.Rewrite(edits(4|cacheable|1<<32, 6, 7, 0, 0), rec, registry.OwnDocument, rec.Document); err != nil || (b.Bytes() >= size) != (round == 1) {
			t.Errorf("%d bytes after %d requests for a changed document of %d, %v", b.Bytes(), round+1, size, err)
		}
	}
}

func TestADocumentIsKeptForEachOfManyRequests(t *testing.T) {
	f, rec := rewriting(t), documented(`{"a":"b"}`, 0)
	other := []byte(`{"c":"d"}`) // as if an earlier filter had made it
	var calls uint64
	for range 6 {
		calls = f.Status().Calls
		for letter := range uint32(26) {
			for _, from := range [][]byte{rec.Document, other} {
				doc, err := f.Rewrite(edits(4|cacheable|1<<32, 6, 7, 65536+16, 1, 'A'+letter), rec, registry.OwnDocument, from)
				if want := fmt.Sprintf(`%s%c"}`, from[:6], 'A'+letter); err != nil || string(doc) != want {
					t.Fatalf("%s, %v, want %s", doc, err, want)
				}
			}
		}
	}
	if calls = f.Status().Calls - calls; calls != 0 {
		t.Errorf("the last round made %d calls, want none", calls)
	}
}

func TestASignedDocumentIsNeverRewritten(t *testing.T) {
	f, anew := rewriting(t), edits(4|1<<32, 0, 1, 65536+16, 2, ' '|'{'<<8)
	for doc, signed := range map[string]bool{
		`{"name":"a","signatures":[{"protected":"x","signature":"y"}]}`: true,
		`{"signatur\u0065s":[{}]}`:                                      true,
		`{"signatures":{"a":1}}`:                                        true,
		`{"signatures":"x"}`:                                            true,
		`{"signatures":[]}`:                                             false,
		`{"signatures":null}`:                                           false,
		`{"skills":[{"signatures":[1]}]}`:                               false,
		`{}`:                                                            false,
	} {
		rec := documented(doc, 0)
		got, err := f.Rewrite(anew, rec, registry.OwnDocument, rec.Document)
		if err != nil || (&got[0] == &rec.Document[0]) != signed {
			t.Errorf("%s: %s, %v, signed %t", doc, got, err, signed)
		}
	}
}

func TestWhatNoFilterMayMakeOfADocument(t *testing.T) {
	for want, from := range map[string]*request{
		"is no JSON any more":                       edits(4|1<<32, 0, 1, 0, 0),
		"bytes 3 to 2; a range of 0 to 9 expected":  edits(4|1<<32, 3, 2, 0, 0),
		"bytes 3 to 10; a range of 0 to 9 expected": edits(4|1<<32, 3, 10, 0, 0),
		"change 1 is of bytes 1 to 2; a range of 3": edits(4|2<<32, 0, 3, 0, 0, 1, 2, 0, 0),
		"is not within the memory":                  edits(4|1<<32, 0, 9, 65536, math.MaxUint32),
		"more than 1048576 bytes":                   edits(4|20<<32, slicesOf(20, 64<<10)...),
		"makes 1025 changes, at most 1024":          edits(4 | 1025<<32),
		"action 5; PASS, EDIT or ERROR expected":    edits(5 | 404<<16),
		"flags 0x2 are not known":                   edits(0 | 2<<8),
		"the guest failed with code 7":              edits(255 | 7<<16),
		"unreachable":                               edits(math.MaxUint64),
		"has 2000900; a manifest without":           edits(math.MaxUint64 - 1),
	} {
		f, rec := rewriting(t), documented(`{"a":"b"}`, 0)
		doc, err := f.Rewrite(from, rec, registry.OwnDocument, rec.Document)
		if _, failure := errors.AsType[*guest.Failure](err); !failure || !strings.Contains(err.Error(), want) {
			t.Errorf("%s, %v, want the failure %s", doc, err, want)
		}
		if doc, err = f.Rewrite(edits(0), rec, registry.OwnDocument, rec.Document); err != nil {
			t.Errorf("after %s: %s, %v", want, doc, err)
		}
	}
	f, large := rewriting(t), documented(`"`+strings.Repeat("x", 1<<20)+`"`, 0)
	if _, err := f.Rewrite(edits(0), large, registry.OwnDocument, large.Document); err == nil || !strings.Contains(err.Error(), "a document has 1048578 bytes, a filter rewrites 1048576 at most") {
		t.Errorf("a document that is too large: %v", err)
	}
}

// slicesOf returns edits that put in the same part of the memory n times.
func slicesOf(n int, size uint32) (list []uint32) {
	for range n {
		list = append(list, 1, 1, 0, size)
	}
	return list
}

// A large service and a document need the same part of the guest's memory.
func TestDocumentsDoNotDisturbLargeServices(t *testing.T) {
	f := rewriting(t)
	for _, n := range []int{0, 3, 3000} {
		rec := documented(fmt.Sprintf(`{"a":%q}`, strings.Repeat("b", 100<<10)), n)
		for range 3 {
			if err := f.Filter(edits(0), rec, &registry.Selection{All: true}); err != nil {
				t.Fatalf("%d instances: %v", n, err)
			}
			if doc, err := f.Rewrite(edits(0), rec, registry.OwnDocument, rec.Document); err != nil || &doc[0] != &rec.Document[0] {
				t.Fatalf("%d instances: %d bytes, %v", n, len(doc), err)
			}
		}
	}
}

func TestRewritingNeedsItsExportAndPermission(t *testing.T) {
	o := hostile("moody")
	o.Manifest, o.May = "../testdata/hostile/rewrite.yaml", []guest.May{guest.MayDrop, guest.MayRewrite}
	if _, err := filter.New(o, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), "may: rewrite, which needs the exports ec_rewrite and ec_room") {
		t.Errorf("without the export: %v", err)
	}
	o.Plugin, o.May = "../testdata/hostile/rewrite.wasm", []guest.May{guest.MayDrop}
	if _, err := filter.New(o, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), "may: rewrite, which the configuration does not grant") {
		t.Errorf("without the permission: %v", err)
	}
}
