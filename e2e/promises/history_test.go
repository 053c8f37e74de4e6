//go:build linux

package promises_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"
)

var epoch = time.Now()

// now returns the time of the monotonic clock that all histories share.
func now() time.Duration { return time.Since(epoch) }

// forever is longer than any run.
const forever = 100 * 365 * 24 * time.Hour

// A span is the time in which something happened, at a moment that nobody knows.
type span struct{ from, to time.Duration }

func (s span) overlaps(o span) bool { return s.from <= o.to && o.from <= s.to }

// A key is a name of the registry. The colour is its prefix there, which nodes add
// with `ask`.
type key struct{ colour, name string }

func (k key) String() string { return k.colour + k.name }

const (
	hiddenName = "nconcealed"   // which the readers' token may not read
	badName    = "bad"          // which faults spoil or filter
	listName   = "(list)"       // stands for the list of names; its version is the highest marker in it
	fixedList  = "(fixed list)" // the same where the configuration has the names; its version is always 0
)

// names are those whose versions are judged. They are enough that each node of a
// cluster owns some.
var names = []string{"n00", "n01", "n02", "n03", "n04", "n05", "n06", "n07", "n08", "n09"}

// lastName is the one for which blocking requests wait.
var lastName = names[len(names)-1]

// oddNames have what some protocols cannot write: a capital, and a slash.
var oddNames = []string{"n0Big", "n0a/web"}

// unaskedNames are those that no reader asks for, not even by a prefix.
var unaskedNames = []string{"muted", "missed"}

// stamped are the keys that can have a stamp.
var stamped = func() (keys []key) {
	for _, colour := range []string{"", "blue-", "green-"} {
		for _, name := range slices.Concat([]string{hiddenName}, names, oddNames, []string{badName}, unaskedNames) {
			keys = append(keys, key{colour, name})
		}
	}
	return keys
}()

// A stamp names a version of a key. It is written as an address of the loopback,
// because every registry can hold one and every protocol passes it on.
type stamp struct {
	key     key
	version int // 0: there is no such name
}

func (s stamp) address() string {
	for i, k := range stamped {
		if k == s.key {
			return fmt.Sprintf("127.%d.%d.%d", i+1, s.version/250, s.version%250+1)
		}
	}
	return "127.0.0.2" // its content is not judged
}

func (s stamp) String() string {
	if s.version == 0 {
		return "no " + s.key.String()
	}
	return fmt.Sprintf("%s v%d", s.key, s.version)
}

var stampPattern = regexp.MustCompile(`127\.([1-9]\d?)\.(\d+)\.(\d+)`)

// stampsIn returns the different stamps of a text.
func stampsIn(text []byte) (found []stamp) {
	seen := map[stamp]bool{}
	for _, m := range stampPattern.FindAllSubmatch(text, -1) {
		var n [3]int
		for i := range n {
			n[i], _ = strconv.Atoi(string(m[i+1])) // these are digits
		}
		if s := (stamp{stamped[(n[0]-1)%len(stamped)], n[1]*250 + n[2] - 1}); !seen[s] {
			seen[s], found = true, append(found, s)
		}
	}
	return found
}

// A write gave a key a version.
type write struct {
	span
	version int
}

// A claim is what an answer says of its freshness.
type claim string

const (
	fresh  claim = "fresh"
	stale  claim = "stale"
	silent claim = "without a word on freshness"
)

const unknownAge = -1

// An answer is what a reader got for one name.
type answer struct {
	span           // from the question to the answer
	node, protocol string
	asked          key
	got            stamp
	claim          claim
	age            time.Duration
	rounding       time.Duration // by which the true age may be greater
	relayed        bool          // it is from the reader's own memory, which hears of invalidations a little later
}

func (a answer) String() string {
	text := fmt.Sprintf("%s gave %s by %s, %s", a.node, a.got, a.protocol, a.claim)
	if a.age != unknownAge {
		text += fmt.Sprint(", age ", a.age.Round(time.Millisecond))
	}
	return text
}

// An invalidation was acknowledged at the end of its span.
type invalidation struct {
	span
	hard         bool
	names, nodes []string // the nodes are those that confirmed it
}

// A leeway is a time in which a fault lets changes arrive later.
type leeway struct {
	span
	node  string        // "": all
	extra time.Duration // forever: they need not arrive before it ends
}

// A promise is what the manual says of a node's answers.
type promise struct {
	arrival  time.Duration // the longest time that a change takes while all works
	lists    time.Duration // the same for a new name in the list
	vanish   time.Duration // how much longer it takes to notice that a name is gone
	freshFor time.Duration // the greatest age of a fresh answer
}

// A note is something that the test did, for the reader of a failure.
type note struct {
	at   time.Duration
	text string
}

// A history is all that happened in a case.
type history struct {
	mu            sync.Mutex // protects all fields while the case runs
	began         time.Duration
	promises      map[string]promise // by node
	writes        map[key][]write    // in their order
	answers       []answer
	invalidations []invalidation
	comparisons   []comparison
	leeways       []leeway
	stalls        []span
	notes         []note
	violations    []violation // of the demands 4 to 9, which are found while the case runs
}

func newHistory() *history {
	return &history{began: now(), promises: map[string]promise{}, writes: map[key][]write{}}
}

// record changes the history while readers run.
func (h *history) record(change func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	change()
}

// clock writes a time as the case's own.
func (h *history) clock(t time.Duration) string {
	return fmt.Sprintf("%.3fs", (t - h.began).Seconds())
}
