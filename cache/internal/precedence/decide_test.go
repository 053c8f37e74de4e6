package precedence

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

const (
	early, late        = 10 * time.Second, 20 * time.Second
	soft, verify, hard = registry.ModeSoft, registry.ModeVerify, registry.ModeHard
)

func revision(epoch, order uint64) registry.Revision {
	return registry.Revision{Epoch: epoch, Order: order}
}

func TestDecide(t *testing.T) {
	type A = Answer
	record := A{State: Record, Confirmed: late, Content: 1, Usable: true}
	absence := A{State: Absent, Confirmed: late, Usable: true}
	for _, c := range []struct {
		name           string
		held, arriving Answer
		verdict        Verdict
		reason         Reason
	}{
		{"a first answer", A{}, A{State: Record}, Store, Unopposed},
		{"a first failure", A{}, A{}, Store, Unopposed},
		{"a change", record, A{State: Record, Content: 2}, Store, Unopposed},
		{"a deletion", record, A{State: Absent}, Store, Unopposed},
		{"a name that is back", absence, A{State: Record, Via: Watch}, Store, Unopposed},

		{"a purged record", A{}, A{State: Record, Mode: hard}, AskAgain, Purged},
		{"a purged absence", record, A{State: Absent, Mode: hard}, AskAgain, Purged},
		{"a failure after a purge", record, A{Mode: hard}, Store, Unopposed},
		{"an absence that an invalidation has overtaken", record, A{State: Absent, Mode: verify}, Store, Unopposed},

		{"the disk, if memory has nothing", A{}, A{State: Record, Via: Disk}, Store, Unopposed},
		{"the disk after a fetch", record, A{State: Record, Via: Disk}, Keep, AskedLater},
		{"the disk after a deletion", absence, A{State: Record, Via: Disk}, Keep, AskedLater},

		{"a fetch that a watch has overtaken", A{State: Record, AsOf: 2}, A{State: Record, AsOf: 1}, ServeOnce, AskedLater},
		{"a feed that a fetch has overtaken", A{State: Absent, AsOf: 2}, A{State: Record, Via: Feed, AsOf: 1}, ServeOnce, AskedLater},
		{"a failure that a watch has overtaken", A{State: Record, AsOf: 2}, A{AsOf: 1}, Keep, AskedLater},
		{"a fetch that an old poll has overtaken", A{State: Record, AsOf: 2, Confirmed: early}, A{State: Record, AsOf: 1, Since: late}, AskAgain, AskedLater},
		{"a fetch that a new poll has overtaken", A{State: Record, AsOf: 2, Confirmed: late}, A{State: Record, AsOf: 1, Since: late}, ServeOnce, AskedLater},
		{"the response to an earlier request", record, A{State: Record, Via: Origin, Confirmed: early}, ServeOnce, AskedLater},
		{"the failure of an earlier request", record, A{Via: Origin, Confirmed: early}, Keep, AskedLater},
		{"the response to a later request", record, A{State: Record, Via: Origin, Confirmed: late}, Store, Unopposed},
		{"a parent's response to an earlier request", record, A{State: Record, Via: Parent, Firsthand: true, Mode: soft, Confirmed: early}, ServeOnce, AskedLater},
		{"a parent's response with a greater age", record, A{State: Record, Via: Parent, Firsthand: true, Confirmed: early}, Store, Unopposed},

		{"the owner's newer copy", record, A{State: Record, Via: Owner, Confirmed: late + 1}, Store, Unopposed},
		{"the owner's same copy", record, A{State: Record, Via: Owner, Confirmed: late, Content: 1}, Keep, ConfirmedLater},
		{"the owner's older absence", record, A{State: Absent, Via: Owner, Confirmed: early}, Keep, ConfirmedLater},
		{"the owner's older copy after an invalidation", A{State: Record, Confirmed: late, Mode: soft}, A{State: Record, Via: Owner, Confirmed: early}, Store, Unopposed},
		{"the owner's copy from before a deletion", absence, A{State: Record, Via: Owner, Confirmed: early}, Keep, Deleted},
		{"the owner's copy after an invalidated absence", A{State: Absent, Confirmed: late, Mode: soft, Usable: true}, A{State: Record, Via: Owner, Confirmed: early}, Store, Unopposed},
		{"any copy after an invalidated absence", A{State: Absent, Confirmed: late, Mode: soft, Usable: true}, A{State: Record, Via: Peer, Confirmed: early}, Keep, Deleted},
		{"any copy after an absence under other options", A{State: Absent, Confirmed: late}, A{State: Record, Via: Peer, Confirmed: early}, Store, Unopposed},
		{"an older absence", absence, A{State: Absent, Via: Owner, Confirmed: early}, Store, Unopposed},
		{"a copy that is older than the evicted one", A{State: Record, Via: Disk, Confirmed: late}, A{State: Record, Via: Peer, Confirmed: early}, ServeOnce, ConfirmedLater},
		{"word of a deletion", record, A{State: Absent, Via: Notice, Confirmed: late - time.Second}, Store, Unopposed},
		{"late word of a deletion", record, A{State: Absent, Via: Notice, Confirmed: early}, Keep, ConfirmedLater},

		{"an answer that a push has overtaken", A{State: Record, Turn: Turn{1, 2}}, A{State: Record, Via: Parent, Mode: hard, Turn: Turn{1, 1}}, Keep, SentLater},
		{"the same parent's next answer", A{State: Record, Confirmed: late, Usable: true, Turn: Turn{1, 1}}, A{State: Absent, Via: Parent, Confirmed: early, Turn: Turn{1, 2}}, Store, Unopposed},
		{"the same parent's copy from before a deletion", A{State: Absent, Confirmed: late, Usable: true, Turn: Turn{1, 1}}, A{State: Record, Via: Parent, Confirmed: early, Turn: Turn{1, 2}}, AskAgain, Deleted},
		{"another parent's older record", record, A{State: Record, Via: Parent, Confirmed: early, Turn: Turn{2, 1}}, AskAgain, ConfirmedLater},
		{"another parent's older absence", record, A{State: Absent, Via: Parent, Confirmed: early, Turn: Turn{2, 1}}, AskAgain, ConfirmedLater},
		{"another parent's same record", record, A{State: Record, Via: Parent, Confirmed: early, Content: 1, Turn: Turn{2, 1}}, Store, Unopposed},
		{"another parent's record for an expired one", A{State: Record, Confirmed: late, Content: 1}, A{State: Record, Via: Parent, Confirmed: early, Turn: Turn{2, 1}}, Store, Unopposed},
		{"another parent's higher revision", A{State: Record, Confirmed: late, Content: 1, Usable: true, Revision: revision(1, 1)}, A{State: Record, Via: Parent, Revision: revision(1, 2), Turn: Turn{2, 1}}, Store, Unopposed},
		{"a parent's lower revision", A{State: Record, Revision: revision(1, 2)}, A{State: Record, Via: Parent, Revision: revision(1, 1), Turn: Turn{1, 1}}, Store, Unopposed},

		{"an older state from a cache in between", record, A{State: Record, Via: Relay, Confirmed: late - relaySlack}, AskAgain, ConfirmedLater},
		{"its rounded age", record, A{State: Record, Via: Relay, Confirmed: late - time.Second}, Store, Unopposed},
		{"its same revision", A{State: Record, Confirmed: late, Revision: revision(1, 1)}, A{State: Record, Via: Relay, Revision: revision(1, 1)}, Store, Unopposed},
		{"its copy from before a deletion", absence, A{State: Record, Via: Relay, Confirmed: early}, AskAgain, Deleted},
		{"a partial answer", record, A{State: Record, Partial: true}, Keep, Incomplete},
		{"a partial answer that lacks nothing", record, A{State: Record, Partial: true, Content: 1}, Store, Unopposed},
		{"a partial answer for an expired one", A{State: Record, Content: 1}, A{State: Record, Partial: true}, Store, Unopposed},
		{"a partial answer for another", A{State: Record, Content: 1, Usable: true, Partial: true}, A{State: Record, Partial: true}, Store, Unopposed},

		{"a higher revision", A{State: Record, Revision: revision(1, 1)}, A{State: Record, Revision: revision(1, 2)}, Store, HigherRevision},
		{"a server that lags", A{State: Record, Revision: revision(1, 2)}, A{State: Record, Revision: revision(1, 1)}, Keep, LowerRevision},
		{"a reset that the source has noticed", A{State: Record, Revision: revision(1, 2)}, A{State: Record, Revision: revision(2, 1)}, Store, HigherRevision},
		{"a source that has restarted", A{State: Record, Revision: revision(2, 1)}, A{State: Record, Revision: revision(1, 2)}, Store, HigherRevision},
		{"a member that has missed a reset", A{State: Record, Content: 1, Revision: revision(2, 1)}, A{State: Record, Via: Owner, Confirmed: late, Revision: revision(1, 2)}, Keep, LowerRevision},
		{"a member that has announced a change", A{State: Record, Content: 1, Mode: soft, Revision: revision(2, 1)}, A{State: Record, Via: Owner, Revision: revision(1, 2)}, Store, HigherRevision},
		{"the latest state after a purge", A{State: Record, Mode: hard, Revision: revision(1, 2)}, A{State: Record, Via: Latest, Revision: revision(1, 1)}, Store, Unopposed},
		{"any state after a purge", A{State: Record, Mode: hard, Revision: revision(1, 2)}, A{State: Record, Revision: revision(1, 1)}, Keep, LowerRevision},
	} {
		if verdict, reason := Decide(c.held, c.arriving); verdict != c.verdict || reason != c.reason {
			t.Errorf("%s: got verdict %d for reason %d, want %d for %d", c.name, verdict, reason, c.verdict, c.reason)
		}
	}
}

// everyAnswer returns the combinations of the facts that order answers.
func everyAnswer() (list []Answer) {
	for state := range Record + 1 {
		for via := range Disk + 1 {
			for mode := range hard + 1 {
				for bits := range uint64(16) {
					a := Answer{State: state, Via: via, Mode: mode, Usable: true, AsOf: registry.Position(bits & 1),
						Confirmed: early << (bits >> 1 & 1), Turn: Turn{1 + bits>>3, 1}}
					if state == Record {
						a.Content = bits >> 2 & 1
						a.Revision = revision(1, 1+a.Content)
					}
					list = append(list, a)
				}
			}
		}
	}
	return list
}

func TestWhatHoldsForAllPairs(t *testing.T) {
	all := everyAnswer()
	for _, held := range all {
		for _, arriving := range all {
			verdict, _ := Decide(held, arriving)
			oldCopy := arriving.Confirmed < held.Confirmed && (arriving.Via == Peer || arriving.Via == Parent || arriving.Via == Relay || arriving.Via == Disk)
			var broken string
			switch {
			case verdict == ServeOnce && arriving.Mode == hard:
				broken = "a purged answer is served"
			case verdict != Store:
			case arriving.State != Unknown && arriving.Mode == hard:
				broken = "a purged answer is stored"
			case held.State != Unknown && held.AsOf > arriving.AsOf:
				broken = "an answer replaces one that was asked for later"
			case held.State == Absent && arriving.State == Record && oldCopy:
				broken = "an old copy undoes a deletion"
			}
			if broken != "" {
				t.Fatalf("%s: %+v, then %+v", broken, held, arriving)
			}
		}
	}
}
