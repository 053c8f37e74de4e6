package traffic

import (
	"fmt"
	"math"
	"net/netip"
	"testing"
	"time"
)

func TestCountAllocatesNothing(t *testing.T) {
	l, r := NewLedger("api"), Request{Source: "api", Name: "web", Outcome: Hit}
	if n := testing.AllocsPerRun(100, func() { l.Count(&r) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestClientsCannotAddSources(t *testing.T) {
	l := NewLedger("api")
	l.Count(&Request{Source: "invented", Outcome: Refused})
	if len(l.Sources()) != 2 || l.Counts("")[Refused] != 1 || l.Reads("") != nil {
		t.Errorf("sources %q, counts %v, reads %v", l.Sources(), l.Counts(""), l.Reads(""))
	}
}

func TestTheSampleFindsTheBusiestAmongManyNames(t *testing.T) {
	const all, busy = 100_000, 30_000
	l := NewLedger("api")
	for i := range all {
		r := Request{Source: "api", Name: fmt.Sprint(i), Outcome: Miss, Client: Client{Address: netip.AddrFrom4([4]byte{10, 1, byte(i >> 8), byte(i)})}}
		if i < busy { // they come first, and must not be displaced for that
			r.Name, r.Outcome, r.Address = "web", Hit, netip.MustParseAddr("10.0.0.1")
		}
		l.Count(&r)
	}
	if n := len(l.Reads("api")); n != SampleSize {
		t.Errorf("%d reads are kept", n)
	}
	got := l.Busiest(l.Sources(), 3)
	if got.Exact || got.Reads != all || len(got.Keys) != 3 {
		t.Fatalf("%+v", got)
	}
	const tolerance = 0.1 * all // seven standard errors
	if k := got.Keys[0]; k.Name != "web" || k.Cached != k.Reads || math.Abs(float64(k.Reads)-busy) > tolerance {
		t.Errorf("the busiest key is %+v", k)
	}
	if c := got.Clients[0]; c.Address != "10.0.0.1" {
		t.Errorf("the busiest client is %+v", c)
	}
}

func TestReadsLeaveTheSampleAfterAnHour(t *testing.T) {
	l, before := NewLedger("api"), time.Now()
	l.Count(&Request{Source: "api", Name: "web", Outcome: Hit})
	l.Expire(before.Add(Window))
	if got := l.Busiest(l.Sources(), 1); !got.Exact || got.Reads != 1 {
		t.Errorf("within the hour: %+v", got)
	}
	l.Expire(time.Now().Add(Window + time.Second))
	if l.Reads("api") != nil || l.Total()[Hit] != 1 {
		t.Errorf("after it: reads %v, counts %v", l.Reads("api"), l.Total())
	}
}
