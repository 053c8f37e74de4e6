package feed_test

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry/feed"
)

// A writtenStore has a write of each name, from second 5.
type writtenStore struct{ store }

func (*writtenStore) Overtaken(_ context.Context, writes []feed.Write) (overtaken []bool, _ error) {
	for _, w := range writes {
		overtaken = append(overtaken, w.Stamp < feed.NewStamp(time.Unix(5, 0), 0, 0))
	}
	return overtaken, nil
}

func deletionAt(second int64, name string) feed.Result {
	return feed.Result{Of: &feed.Message{Key: []byte(name), Sent: time.Unix(second, 0)}}
}

func debtsAfter(t *testing.T, results ...feed.Result) feed.Debts {
	t.Helper()
	m := feed.MappingDefaults()
	m.Value = "body"
	mapper, err := m.Compile()
	if err != nil {
		t.Fatal(err)
	}
	w, err := feed.NewWriter(mapper, feed.WritingDefaults(), &writtenStore{})
	if err != nil {
		t.Fatal(err)
	}
	unchecked, debts := feed.NewUnchecked(w), feed.Debts{}
	unchecked.Add(results)
	if err := unchecked.Check(t.Context(), debts); err != nil {
		t.Fatal(err)
	}
	return debts
}

func TestAnyOvertakenResultOfANameIsADebt(t *testing.T) {
	got := debtsAfter(t, deletionAt(4, "a"), deletionAt(6, "a"), deletionAt(6, "b"), deletionAt(4, "b"), deletionAt(6, "c"))
	if want := (feed.Debts{"a": true, "b": true}); !maps.Equal(got, want) {
		t.Errorf("the debts are %v, want %v", got, want)
	}
}

func TestUncheckedResultsAreBounded(t *testing.T) {
	results := make([]feed.Result, 100_001)
	for i := range results {
		results[i] = deletionAt(4, fmt.Sprint(i))
	}
	if got := len(debtsAfter(t, results...)); got != 100_000 {
		t.Errorf("%d names were noted, want 100000", got)
	}
}
