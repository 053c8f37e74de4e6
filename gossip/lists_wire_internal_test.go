package gossip

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

func TestAQuestionForAListSurvivesTheWire(t *testing.T) {
	r := ownership.ListRequest{Registry: "r", Fingerprint: "f", Have: "h", Held: time.Hour, Younger: time.Second, Poll: true}
	data := appendListAsk(nil, 7, r)
	if f, err := parseListFrame(data); err != nil || f.request != r {
		t.Errorf("without tags: got %+v, %v", f, err)
	}
	r.HaveTags = 1 << 63
	if f, err := parseListFrame(append(appendListAsk(nil, 7, r), "a later field"...)); err != nil || f.number != 7 || f.request != r {
		t.Errorf("got %+v, %v", f, err)
	}
	for n := range len(data) {
		if _, err := parseListFrame(data[:n]); err == nil {
			t.Errorf("the first %d bytes count as a frame", n)
		}
	}
	if f, err := protocol.ParseFrame(data); f != nil || err != nil {
		t.Errorf("a node that knows no lists does not skip the frame: %v, %v", f, err)
	}
}

func TestAListTravelsInPages(t *testing.T) {
	list := ownership.List{Fresh: true, Age: time.Second, Watched: time.Minute}
	for i := range 20_000 {
		list.Names = append(list.Names, fmt.Sprint("service-", i))
	}
	var got []string
	for rest := list; len(rest.Names) > 0; {
		var data []byte
		data, rest.Names = appendListPage(nil, 7, rest)
		f, err := parseListFrame(data)
		if p := f.page; err != nil || len(data) > 2*pieceBytes || f.more != (len(rest.Names) > 0) ||
			!p.Fresh || p.Same || p.Partial || p.Age != list.Age || p.Watched != list.Watched {
			t.Fatalf("a page of %d bytes, more: %t, age %v, %v", len(data), f.more, p.Age, err)
		}
		got = append(got, f.page.Names...)
	}
	if !slices.Equal(got, list.Names) {
		t.Errorf("%d names came, want the %d that were sent", len(got), len(list.Names))
	}
	data, _ := appendListPage(nil, 7, ownership.List{Names: []string{strings.Repeat("x", registry.MaxKeyName+1)}})
	if _, err := parseListFrame(data); err == nil {
		t.Error("a name that is too long was taken")
	}
}

func TestTagsTravelWithTheirNames(t *testing.T) {
	list := ownership.List{Names: []string{"bare", "unknown"}, Tags: map[string][]string{"bare": nil}, TagsDigest: 1 << 63, Revision: 9}
	for i := range 1000 {
		name := fmt.Sprint("service-", i)
		list.Names, list.Tags[name] = append(list.Names, name), []string{"", strings.Repeat(name, 50)}
	}
	d, got := &driver{}, &arrivingList{begun: true, List: ownership.List{Tags: map[string][]string{}}}
	d.questions.open = map[uint64]*question{7: {conns: map[protocol.Conn]protocol.NodeID{0: 2}, answers: make(chan copyAnswer), list: got}}
	for rest := list; len(rest.Names) > 0; {
		var data []byte
		data, rest.Names = appendListPage(nil, 7, rest)
		f, err := parseListFrame(data)
		if err == nil {
			err = d.receivePage(&link{}, 1, &f)
		}
		if err != nil || len(data) > 2*pieceBytes || f.page.TagsDigest != list.TagsDigest || f.page.Revision != list.Revision {
			t.Fatalf("a page of %d bytes, digest %d, revision %d, %v", len(data), f.page.TagsDigest, f.page.Revision, err)
		}
	}
	if !got.whole || !maps.EqualFunc(got.Tags, list.Tags, slices.Equal) {
		t.Errorf("whole: %t, with the tags of %d names, want %d", got.whole, len(got.Tags), len(list.Tags))
	}
}

func TestAListThatIsTooLongIsGivenUp(t *testing.T) {
	d := &driver{}
	q := &question{conns: map[protocol.Conn]protocol.NodeID{0: 2}, answers: make(chan copyAnswer), list: &arrivingList{begun: true, bytes: ownership.MostListBytes}}
	d.questions.open = map[uint64]*question{7: q}
	err := d.receivePage(&link{}, 1, &listFrame{number: 7, page: ownership.List{Names: []string{"a"}}})
	if err == nil || q.list.whole || len(d.questions.open) > 0 {
		t.Errorf("whole: %t, %d open questions, %v", q.list.whole, len(d.questions.open), err)
	}
}
