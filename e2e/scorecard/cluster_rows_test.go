//go:build linux

package scorecard_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// A clusterSize is a column of the table.
type clusterSize struct {
	title string
	count int    // of the members
	scale int    // multiplies URLs, reads, clients and room
	disk  string // a store.max_bytes that leaves 12 MiB times scale for bodies
}

var (
	three   = clusterSize{"3 members", 3, 1, "16MiB"}
	five    = clusterSize{"5 members", 5, 1, "16MiB"}
	nine    = clusterSize{"9 members", 9, 1, "16MiB"}
	tenfold = clusterSize{"3 members, tenfold", 3, 10, "136MiB"}

	clusterSizes = []clusterSize{three, five, nine, tenfold}
	usualSizes   = []clusterSize{three, five, tenfold}
	smallSizes   = []clusterSize{three, five}
)

// noFigure stands in a cell that has nothing to measure.
const noFigure = "–"

// A figure is a line of the table. Its budget is the same for all sizes.
type figure struct {
	what    string
	limit   int
	atLeast bool
	isSpeed bool // its limit is an aim, which fails no run
}

var (
	failedWithTTL       = &figure{what: "reads of known URLs that fail with the origin and one member down, %"}
	failedWithoutTTL    = &figure{what: "the same without a TTL, %"}
	waitingMisses       = &figure{what: "misses that wait 1 s for frozen members, of 20"}
	bytesOfAHit         = &figure{what: "bytes between members for a hit", limit: 5}
	idleCopies          = &figure{what: "bytes of copies in an idle minute"}
	idleTraffic         = &figure{what: "all bytes between two idle members in a second", limit: 1500}
	leftAfterLeaving    = &figure{what: "responses left after each member has left and lost its disk, %", limit: 100, atLeast: true}
	longestStop         = &figure{what: "seconds of the longest stop", limit: 15}
	leftAfterKills      = &figure{what: "responses left after each member was killed and lost its disk, %", limit: 100, atLeast: true}
	hitsInTurn          = &figure{what: "hits with a working set of all disks, behind round-robin, %", limit: 75, atLeast: true}
	hitsByHash          = &figure{what: "the same behind a hashing balancer, %", limit: 87, atLeast: true}
	callsAfterJoin      = &figure{what: "cached URLs that reach the origin after a join, %", limit: 5}
	callsAfterDeath     = &figure{what: "the same after a death, %", limit: 5}
	slowPurges          = &figure{what: "invalidations that take 1 s while copies move"}
	unansweredInSilence = &figure{what: "clients with a timeout of 3 s that get nothing while the origin is silent, %", limit: 8}
	unansweredLater     = &figure{what: "those of them that came after the first 2 s"}
	staleBesideSlowURL  = &figure{what: "stale answers beside a URL that hangs, after the first second"}
	failedPopular       = &figure{what: "much-read pages among fresh downloads that fail with the origin and one member down, %"}
	failedWithoutZone   = &figure{what: "known URLs that fail with the origin and one of three zones down, %"}
	lostDownloads       = &figure{what: "files on no disk after parallel downloads of 0.55 of all disks, %"}
	lostAfterForget     = &figure{what: "files lost when a member is added and another forgotten, at 0.6 of all disks, %"}
	bytesOfAFetch       = &figure{what: "bytes between members for 100 bytes fetched", limit: 220}
	bytesOfARestart     = &figure{what: "bytes between members for each unchanged URL after a clean restart", limit: 45}
	copiesOfAnUpdate    = &figure{what: "bytes of copies in a rolling update"}
	timeOfAMiss         = &figure{what: "CPU time of a miss on all members, in % of a lone node's", limit: 250, isSpeed: true}
)

func (f *figure) allows(n int) bool {
	if f.atLeast {
		return n >= f.limit
	}
	return n <= f.limit
}

func (f *figure) budget() string {
	if f.isSpeed {
		return fmt.Sprint("aim: ≤ ", f.limit)
	}
	if f.atLeast {
		return fmt.Sprint("≥ ", f.limit)
	}
	if f.limit == 0 {
		return "0"
	}
	return fmt.Sprint("≤ ", f.limit)
}

// A scene has a cluster of its own in each of its sizes.
type scene struct {
	name    string
	play    func(*cluster)
	sizes   []clusterSize
	figures []*figure
}

var scenes = []scene{
	{"outage", (*cluster).playOutage, usualSizes, []*figure{failedWithTTL, failedWithoutTTL}},
	{"calm", (*cluster).playCalm, usualSizes, []*figure{waitingMisses, bytesOfAHit, idleCopies, idleTraffic}},
	{"leaving", (*cluster).playLeaving, usualSizes, []*figure{leftAfterLeaving, longestStop}},
	{"kills", (*cluster).playKills, usualSizes, []*figure{leftAfterKills}},
	{"round-robin", (*cluster).playRoomInTurn, usualSizes, []*figure{hitsInTurn}},
	{"hashing", (*cluster).playRoomByHash, usualSizes, []*figure{hitsByHash}},
	{"changes", (*cluster).playChanges, usualSizes, []*figure{callsAfterJoin, callsAfterDeath}},
	{"purges", (*cluster).playPurges, usualSizes, []*figure{slowPurges}},
	{"silence", (*cluster).playSilence, usualSizes, []*figure{unansweredInSilence, unansweredLater}},
	{"slow URL", (*cluster).playSlowURL, usualSizes, []*figure{staleBesideSlowURL}},
	{"popular", (*cluster).playPopular, usualSizes, []*figure{failedPopular}},
	{"zones", (*cluster).playZones, smallSizes, []*figure{failedWithoutZone}},
	{"downloads", (*cluster).playDownloads, smallSizes, []*figure{lostDownloads}},
	{"forget", (*cluster).playForget, smallSizes, []*figure{lostAfterForget}},
	{"traffic", (*cluster).playTraffic, []clusterSize{three, five, nine}, []*figure{bytesOfAFetch}},
	{"restarts", (*cluster).playRestarts, smallSizes, []*figure{bytesOfARestart, copiesOfAnUpdate}},
	{"misses", (*cluster).playMisses, []clusterSize{three}, []*figure{timeOfAMiss}},
}

func (s scene) rowName(size clusterSize) string { return "cluster, " + s.name + ", " + size.title }

// measuresSpeed reports whether a row must run alone, and cannot be stored.
func measuresSpeed(row string) bool {
	return slices.ContainsFunc(scenes, func(s scene) bool {
		return slices.ContainsFunc(s.figures, func(f *figure) bool { return f.isSpeed }) &&
			slices.ContainsFunc(s.sizes, func(size clusterSize) bool { return s.rowName(size) == row })
	})
}

func clusterRows() (rows []row) {
	for _, size := range clusterSizes {
		for _, s := range scenes {
			if !slices.Contains(s.sizes, size) {
				continue
			}
			rows = append(rows, row{name: s.rowName(size), play: func(t testing.TB, p program) score {
				c := newCluster(t, p, size)
				defer p.judgeAnswers(t, &c.wrong)
				s.play(c)
				return score{figures: c.figures, wrong: c.wrong}
			}})
		}
	}
	return rows
}

// formatClusters leaves out the figures that have run in no size.
func (r *results) formatClusters(programs []program) string {
	head := []any{"scene"}
	for _, size := range clusterSizes {
		head = append(head, size.title)
	}
	text := line("in a cluster", "program", append(head, "budget")...) + "|---|---|---|" + strings.Repeat("--:|", len(head)) + "\n"
	for _, s := range scenes {
		for _, f := range s.figures {
			for _, p := range programs {
				if cells, ran := r.clusterCells(s, f, p); ran {
					text += line(f.what, p.name, cells...)
				}
			}
		}
	}
	return text
}

func (r *results) clusterCells(s scene, f *figure, p program) (cells []any, ran bool) {
	cells = append(cells, s.name)
	for _, size := range clusterSizes {
		got, _ := r.get(s.rowName(size), p.name)
		value, counted := got.Figures[f.what]
		switch n := int(value); {
		case !slices.Contains(s.sizes, size):
			cells = append(cells, noFigure)
		case !counted:
			cells = append(cells, notRun)
		case f.allows(n):
			cells = append(cells, n)
		default:
			cells = append(cells, fmt.Sprint(n, ", missed"))
		}
		ran = ran || counted
	}
	return append(cells, f.budget()), ran
}

func TestAFigureOfAClusterCanLeaveItsBudget(t *testing.T) {
	for off, want := range []int{0, 2} {
		s := score{figures: map[*figure]int{hitsInTurn: hitsInTurn.limit - off, callsAfterJoin: callsAfterJoin.limit + off}}
		if got := (budget{}).excesses(s); len(got) != want {
			t.Errorf("%d beyond the limits gives %q, want %d excesses", off, got, want)
		}
	}
}

func TestAMissedAimOfSpeedIsMarkedAndFailsNothing(t *testing.T) {
	s, build := scene{name: "misses", sizes: []clusterSize{three}}, program{name: thisBuild}
	slow := score{figures: map[*figure]int{timeOfAMiss: 251}}
	if got := (budget{}).excesses(slow); got != nil {
		t.Errorf("the aim fails the run: %q", got)
	}
	var all results
	all.byName.Store(s.rowName(three)+"/"+build.name, new(table).resultOf(s.rowName(three), slow))
	if cells, _ := all.clusterCells(s, timeOfAMiss, build); cells[1] != "251, missed" {
		t.Errorf("the cells are %q, want the figure marked as missed", cells)
	}
}
