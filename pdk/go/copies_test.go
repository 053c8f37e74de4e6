package edgecache

import (
	"slices"
	"strings"
	"testing"
)

// requestOf returns a request all of whose texts are made of one letter. They differ
// in length.
func requestOf(letter string) (r Request, texts []string) {
	next := func(length int) string {
		texts = append(texts, strings.Repeat(letter, length+len(texts)))
		return texts[len(texts)-1]
	}
	r = Request{Name: next(3), Attributes: []any{next(5), next(2 * maxCompared)}}
	for _, length := range []int{1, 300, 700} {
		r.Instances = append(r.Instances, Sample{
			ID: next(length), Address: next(length), Zone: next(length), Version: next(length),
			Region: next(length), Node: next(length), Meta: []any{next(length)}, Tags: []string{next(length)},
		})
	}
	return r, texts
}

// textsOf returns all texts of a call, in the order of requestOf.
func textsOf(c *Call) []string {
	short, _ := c.Attribute(0)
	long, _ := c.Attribute(1)
	texts := []string{c.Name(), short, long}
	for _, in := range c.Instances() {
		meta, _ := in.Meta(0)
		texts = append(texts, in.ID(), in.Address(), in.Zone(), in.Version(), in.Region(), in.Node(), meta)
		texts = slices.AppendSeq(texts, in.Tags())
	}
	return texts
}

func TestStringsOutliveTheirCall(t *testing.T) {
	var kept, want []string
	Filter(nil, func(c *Call) Verdict {
		kept = append(kept, textsOf(c)...)
		return Pass
	})
	Rewriter(func(_ *Call, d *Document) Verdict {
		kept = append(kept, d.Text())
		return Pass
	})
	defer Rewriter(nil)
	for _, letter := range []string{"a", "b", "c"} {
		r, texts := requestOf(letter)
		r.Decide()
		(&Request{}).Rewrite(letter)
		want = append(append(want, texts...), letter)
	}
	for i := range want {
		if kept[i] != want[i] {
			t.Errorf("text %d is now %.20q, want %.20q", i, kept[i], want[i])
		}
	}
}

func TestTheSameRecordAndShortAttributesAreNotCopiedAgain(t *testing.T) {
	read := func(c *Call) Verdict {
		c.Attribute(0)
		for _, in := range c.Instances() {
			in.ID()
		}
		return Pass
	}
	Filter(nil, read)
	r, _ := requestOf("a")
	r.Decide()
	if n := testing.AllocsPerRun(10, func() { read(arena().begin(inSize)) }); n != 0 {
		t.Errorf("%v allocations in a call, want none", n)
	}
}
