package simulator_test

import (
	"flag"
	"reflect"
	"testing"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/simulator"
	"github.com/edgecache/edgecache/internal/testkit"
)

var (
	seeds = flag.Int("seeds", 4, "how many small fleets to run")
	large = flag.Bool("large", false, "run 10 000 leaves in 100 sites")
)

func small(seed int, fault simulator.Fault) simulator.Config {
	return simulator.Config{Seed: uint64(seed), Sites: 2, PerSite: 4, For: 2 * time.Minute, Fault: fault}
}

func TestFleetsKeepTheirPromises(t *testing.T) {
	testkit.WithoutRace(t)
	var fresh, waits, confirmed, dropped, raises int
	for seed := range *seeds {
		r := simulator.Run(small(seed, ""))
		for check, how := range r.Violations {
			t.Errorf("seed %d: %s: %s", seed, check, how)
		}
		fresh, waits, dropped, raises = fresh+r.Fresh, waits+r.Waits, dropped+r.Dropped, raises+r.Raises
		confirmed += r.Confirmed
	}
	if min(fresh, waits, confirmed, dropped, raises) == 0 {
		t.Errorf("too little has happened: %d fresh answers, %d waits, %d confirmed, %d slow leaves, %d raises", fresh, waits, confirmed, dropped, raises)
	}
}

func TestASeedGivesTheSameRun(t *testing.T) {
	testkit.WithoutRace(t)
	if a, b := simulator.Run(small(1, "")), simulator.Run(small(1, "")); !reflect.DeepEqual(a, b) {
		t.Errorf("%+v, and then %+v", a, b)
	}
}

// Each seed is one in which the fault shows. If a change of the protocol moves it, the
// test looks further, and logs the seed to put here.
func TestEachCheckFailsWhenItsRuleIsBroken(t *testing.T) {
	testkit.WithoutRace(t)
	for _, c := range []struct {
		fault simulator.Fault
		check simulator.Check
		seed  int
	}{
		{simulator.NoTransit, simulator.CheckAge, 0},
		{simulator.NoStamp, simulator.CheckLease, 30},
		{simulator.NoAhead, simulator.CheckOrder, 10},
		{simulator.NoRaise, simulator.CheckLease, 2},
		{simulator.MildRaise, simulator.CheckHard, 0},
		{simulator.NewLease, simulator.CheckLease, 0},
		{simulator.OwnLease, simulator.CheckLease, 51},
		{simulator.ShortHold, simulator.CheckLease, 9},
		{simulator.NoSleep, simulator.CheckLease, 0},
		{simulator.NoScope, simulator.CheckLease, 48},
		{simulator.NoHold, simulator.CheckOrder, 0},
		{simulator.NoOutbox, simulator.CheckRecovery, 0},
		{simulator.KeepLeaves, simulator.CheckState, 0},
		{simulator.NoTally, simulator.CheckLease, 7},
		{simulator.RingMakesLease, simulator.CheckRing, 0},
		{simulator.NoLedger, simulator.CheckAnswer, 0},
		{simulator.NoDoubt, simulator.CheckLease, 62},
		{simulator.NoStrangers, simulator.CheckRecovery, 2},
	} {
		seed := c.seed
		for ; simulator.Run(small(seed, c.fault)).Violations[c.check] == ""; seed++ {
			if seed == c.seed+100 {
				t.Errorf("%s, and yet %s", c.fault, c.check)
				break
			}
		}
		if seed != c.seed {
			t.Logf("%s: seed %d", c.fault, seed)
		}
	}
}

func TestTenThousandLeavesInAHundredSites(t *testing.T) {
	if !*large {
		t.Skip("needs -large")
	}
	r := simulator.Run(simulator.Config{Seed: 1, Sites: 100, PerSite: 100, For: 2 * time.Minute})
	if t.Logf("%+v", r); len(r.Violations) > 0 {
		t.Fail()
	}
}
