package face_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

// A pagedCall has the same record for each name, and notes how many it is asked for
// at a time.
type pagedCall struct {
	face.Call
	record *registry.Record
	pages  []int
}

func (*pagedCall) Select(registry.Select)              {}
func (*pagedCall) Screening(string) registry.Screening { return registry.ScreensNothing }

func (*pagedCall) Audience() face.Audience {
	engine, err := cache.New(cache.Defaults())
	if err != nil {
		panic(err)
	}
	return face.Audience{Views: face.NewViews(engine), Filtered: true}
}

func (c *pagedCall) LookupAll(_ registry.Kind, keys []registry.Key) []face.Found {
	c.pages = append(c.pages, len(keys))
	found := make([]face.Found, len(keys))
	for i, key := range keys {
		found[i].Key, found[i].Result.Record, found[i].Result.Selection.All = key, c.record, true
	}
	return found
}

// A counter builds a body that says how many services it got.
type counter int

func (c *counter) Add(*registry.Result) error { *c++; return nil }

func (c *counter) Finish(*face.Gaps) (face.Body, uint64, error) {
	return face.NewBody(fmt.Append(nil, *c)), 0, nil
}

func TestLargeRecordsMakeShortPagesAndSmallOnesAreLookedUpOnce(t *testing.T) {
	q := face.ViewQuery{From: []string{""}, New: func() face.Builder { return new(counter) }}
	for i := range 500 {
		q.Names = append(q.Names, fmt.Sprintf("s%03d", i))
	}
	for size, want := range map[int][]int{
		100:      {256, 244},
		32 << 10: {256, 124, 120, 256, 124, 120}, // the survey, then the build
	} {
		c := &pagedCall{record: &registry.Record{Document: make([]byte, size)}}
		c.record.Seal(1)
		v, err := face.ViewOf(c, &q)
		about := func(got, want int) bool { return max(got-want, want-got) < 10 }
		if err != nil || string(v.Body.Bytes) != "500" || !slices.EqualFunc(c.pages, want, about) {
			t.Errorf("records of %d bytes: %s services, %v, in pages of %v, want about %v", size, v.Body.Bytes, err, c.pages, want)
		}
	}
}

// An agingCall takes two seconds for its lookups. Their records are stale, and may be served
// up to an age of five seconds.
type agingCall struct {
	pagedCall
	confirmed time.Time
}

func (c *agingCall) LookupAll(kind registry.Kind, keys []registry.Key) []face.Found {
	const bound = 5 * time.Second
	found, age := c.pagedCall.LookupAll(kind, keys), time.Since(c.confirmed)
	for i := range found {
		found[i].Result.Age, found[i].Result.Bound, found[i].Result.Stale = age, bound, true
		if age > bound {
			found[i].Err = registry.ErrRateLimited
		}
	}
	time.Sleep(2 * time.Second)
	return found
}

func TestASlowSurveyTakesNoViewBeyondTheBoundOnAges(t *testing.T) {
	q := face.ViewQuery{From: []string{""}, Names: []string{"web"}, New: func() face.Builder { return new(counter) }}
	for age, served := range map[time.Duration]bool{time.Second: true, 4 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			c := &agingCall{pagedCall{record: new(registry.Record)}, time.Now().Add(-age)}
			c.record.Seal(1)
			if v, err := face.ViewOf(c, &q); (err == nil) != served {
				t.Errorf("at an age of %s: a view of age %s, %v", age, v.From.Age, err)
			}
		})
	}
}
