package consul

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestAClientWaitsUnlessThereIsSomethingNewForIt(t *testing.T) {
	const have = 5<<12 | 7
	for known, want := range map[uint64]time.Duration{
		0:         0,
		have:      time.Minute,
		4<<12 | 7: alikeWait, // another node's index for the same content
		4<<12 | 8: 0,
		5<<12 | 6: 0,
		5<<12 | 8: foreignWait, // another node has newer content
		6<<12 | 7: alikeWait,
	} {
		q := query{index: known, wait: time.Minute}
		if got := q.patience(have); got != want {
			t.Errorf("a client that knows %d waits %v, want %v", known, got, want)
		}
	}
	q := query{index: 1, wait: time.Minute}
	if got := q.patience(0); got != time.Minute {
		t.Errorf("a client that knows of nothing waits %v", got)
	}
}

func TestAnIndexThatLuaHasRoundedIsUnderstood(t *testing.T) {
	for _, have := range []uint64{902491163832384, 902491163832385, 902491163832376, 900000000000000, 1902491163832349} {
		text := strconv.FormatFloat(float64(have), 'g', luaDigits, 64)
		for _, text := range []string{text, strings.Replace(text, "+", " ", 1)} {
			q, ok := query{wait: time.Minute}, false
			if q.index, q.slack, ok = parseIndex(text); !ok || q.patience(have) != time.Minute {
				t.Errorf("%s is not taken for %d", text, have)
			}
			if other, newer := q.patience(have+1<<12), q.patience(have+1<<12+500); other != alikeWait || newer != 0 {
				t.Errorf("%s waits %v for the same content on another node, and %v for new content", text, other, newer)
			}
		}
	}
	for _, text := range []string{"x", "-1", "1.5", "1e+3", "1e+300", "NaN", "Inf", "-9e+14", "0x1p+50"} {
		if index, _, ok := parseIndex(text); ok {
			t.Errorf("%s is taken for %d", text, index)
		}
	}
}

func TestNoServiceHasTheIndexOfAnAbsence(t *testing.T) {
	const index = leastOwnIndex + 5<<12
	var q query
	if q.serviceIndex(index, true) == q.serviceIndex(index, false) {
		t.Error("a client would take the service for missing")
	}
}

func TestAClientFromBeforeAChangeOfFiltersDoesNotWait(t *testing.T) {
	const before, change, content = leastOwnIndex, leastOwnIndex + 5<<12, 77
	for _, c := range []struct {
		client, node uint64
		want         time.Duration
	}{
		{before | content, change | content, 0},
		{change | content, change | content, time.Minute},
		{before | content, (before + 1<<12) | content, alikeWait}, // no filter has raised this index
	} {
		q := query{index: c.client, wait: time.Minute, refiltered: change}
		if got := q.patience(c.node); got != c.want {
			t.Errorf("client %d, node %d: waits %s, want %s", c.client, c.node, got, c.want)
		}
	}
}
