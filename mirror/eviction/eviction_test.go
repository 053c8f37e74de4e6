package eviction

import (
	"testing"
	"time"
)

var now = time.Unix(1e9, 0)

func TestTier(t *testing.T) {
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	for name, c := range map[string]struct {
		facts Facts
		want  Tier
	}{
		"too old, however much read": {Facts{Used: now, Ends: ago(1), MuchRead: true}, Dead},
		"about to be too old":        {Facts{Used: now, Ends: ago(-1)}, Last},
		"unread for a day":           {Facts{Used: ago(25 * time.Hour)}, Forgotten},
		"no replica":                 {Facts{Used: now, Role: ExtraCopy}, Extra},
		"the second replica":         {Facts{Used: now, Role: SecondCopy}, Second},
		"on its way":                 {Facts{Used: now, Role: SentCopy}, Sent},
		"much read, second":          {Facts{Used: now, Role: SecondCopy, MuchRead: true}, MuchReadSecond},
		"much read, last":            {Facts{Used: now, MuchRead: true}, MuchReadLast},
		"much read long ago":         {Facts{Used: ago(4 * time.Hour), Role: SecondCopy, MuchRead: true}, Second},
	} {
		if got := c.facts.Tier(now); got != c.want {
			t.Errorf("%s: tier %d, want %d", name, got, c.want)
		}
	}
}

func TestNext(t *testing.T) {
	older, newer := now.Add(-time.Hour), now
	for name, c := range map[string]struct {
		shelves [Tiers]Shelf
		want    Tier
	}{
		"the dead before the forgotten":      {[Tiers]Shelf{Dead: {1, newer}, Forgotten: {9, older}}, Dead},
		"a second copy before an older last": {[Tiers]Shelf{Second: {1, newer}, Last: {9, older}}, Second},
		"downloads before a few pages":       {[Tiers]Shelf{Last: {9, newer}, MuchReadSecond: {1, older}, MuchReadLast: {1, older}}, Last},
		"most is much read":                  {[Tiers]Shelf{Last: {1, older}, MuchReadSecond: {1, newer}, MuchReadLast: {9, older}}, MuchReadSecond},
		"then the older one goes":            {[Tiers]Shelf{Last: {1, newer}, MuchReadLast: {9, older}}, MuchReadLast},
		"whichever that is":                  {[Tiers]Shelf{Last: {1, older}, MuchReadLast: {9, newer}}, Last},
	} {
		if got, ok := Next(&c.shelves); !ok || got != c.want {
			t.Errorf("%s: tier %d, want %d", name, got, c.want)
		}
	}
	if _, ok := Next(new([Tiers]Shelf)); ok {
		t.Error("an empty disk loses a copy")
	}
}
