package traffic

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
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
	if len(l.Sources()) != 2 || l.Counts("")[Refused] != 1 || l.Sample("").Reads != nil {
		t.Errorf("sources %q, counts %v, reads %v", l.Sources(), l.Counts(""), l.Sample("").Reads)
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
	if n := len(l.Sample("api").Reads); n != SampleSize {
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
	if l.Sample("api").Reads != nil || l.Total()[Hit] != 1 {
		t.Errorf("after it: reads %v, counts %v", l.Sample("api").Reads, l.Total())
	}
}

// pass lets time go by, in which the owner of the ledger calls Expire, and clients read at a rate.
func pass(l *Ledger, d time.Duration, name string, perMinute int) {
	for range d / time.Minute {
		for range perMinute {
			l.Count(&Request{Source: "api", Name: name, Outcome: Hit})
		}
		time.Sleep(time.Minute)
		l.Expire(time.Now())
	}
}

func TestABurstDoesNotDisplaceTheReadsOfQuietMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLedger("api")
		pass(l, 88*time.Minute, "steady", 1000) // a period ends then
		pass(l, 5*time.Minute, "burst", 200_000)
		pass(l, Recent, "quiet", 100)
		sample, kept, weight := l.Sample("api"), map[string]int{}, map[string]uint64{}
		for _, r := range sample.Reads {
			kept[r.Name]++
			weight[r.Name] += r.Weight
		}
		if kept["quiet"] < SampleSize/4 || len(sample.Reads) > 2*SampleSize {
			t.Errorf("the sample has %v", kept)
		}
		if weight["quiet"] != 1500 || weight["burst"] != 1_000_000 || weight["steady"]+sample.Earlier != 88_000 {
			t.Errorf("the weights are %v, and %d are earlier", weight, sample.Earlier)
		}
	})
}

func TestAYoungSampleIsDenseInItsLastQuarter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLedger("api")
		pass(l, 3*time.Minute, "filling", 1000)
		pass(l, time.Minute, "recent", 1000)
		kept := map[string]int{}
		for _, r := range l.Sample("api").Reads {
			kept[r.Name]++
		}
		if kept["recent"] < 500 || kept["filling"] < 250 {
			t.Errorf("the sample has %v", kept)
		}
	})
}

func TestThinningKeepsTheShareOfMisses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, random := NewLedger("api"), rand.New(rand.NewPCG(1, 1))
		const periods = 8
		var misses [periods]int
		for period := range periods {
			for range SampleSize {
				outcome := Hit
				if random.IntN(3) == 0 {
					outcome = Miss
					misses[period]++
				}
				l.Count(&Request{Source: "api", Name: fmt.Sprint(period), Outcome: outcome})
				time.Sleep(time.Millisecond)
			}
			l.Expire(time.Now())
		}
		reads := l.Sample("api").Reads
		if len(reads) > SampleSize || !slices.IsSortedFunc(reads, byTime) {
			t.Errorf("the sample has %d reads, or they are out of order", len(reads))
		}
		for period, want := range misses {
			var got, heaviest int
			for _, r := range reads {
				if r.Name == fmt.Sprint(period) && r.Outcome == Miss {
					got, heaviest = got+int(r.Weight), max(heaviest, int(r.Weight))
				}
			}
			if got <= want-heaviest || got >= want+heaviest {
				t.Errorf("period %d had %d misses, and has %d in reads of the weight %d", period, want, got, heaviest)
			}
		}
	})
}

func TestWritesAndRefusalsHaveASampleOfTheirOwnAndWarmingHasNone(t *testing.T) {
	l := NewLedger("api")
	l.Count(&Request{Source: "api", Outcome: Hit})
	for range 10 * SampleSize {
		for _, r := range []Request{{Outcome: Refused}, {Outcome: Write, Writes: true}, {Outcome: Miss, Warms: true}, {Outcome: Local}} {
			r.Source = "api"
			l.Count(&r)
		}
	}
	sample, others := l.Sample("api"), uint64(0)
	for _, r := range sample.Others {
		others += r.Weight
	}
	if len(sample.Reads) != 1 || others != 20*SampleSize || l.Counts("api")[Miss] != 10*SampleSize {
		t.Errorf("%d reads, %d others, counts %v", len(sample.Reads), others, l.Counts("api"))
	}
}
