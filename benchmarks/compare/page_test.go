package main

import (
	"encoding/xml"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// newPage opens a page with this text.
func newPage(t *testing.T, text string) (*page, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return openPage(path, 50_000)
}

func TestTheManualHasEveryFigureOfItsPage(t *testing.T) {
	p, err := openPage(filepath.Join("..", pagePath), fullEntries)
	if err != nil {
		t.Fatal(err)
	}
	chosen, err := choose(figures(), p.names())
	if err != nil {
		t.Fatal(err)
	}
	text := readFile(t, p.path)
	for _, f := range chosen {
		if !strings.Contains(text, "| `"+f.name+"` |\n") {
			t.Errorf("%s lacks %s; make compare ARGS=-page measures it", p.path, f.name)
		}
	}
}

// contested returns the outcome of a contest whose sides take these microseconds.
func contested(t *testing.T, name string, costs ...float64) outcome {
	t.Helper()
	o := outcome{figure: figure{name: name, method: contest{}}}
	for i, cost := range costs {
		o.sides = append(o.sides, side{name: fmt.Sprint("side ", i), samples: []sample{{cpu: cost}}})
	}
	o.err = o.judge()
	return o
}

func TestARunReplacesItsRowsAndKeepsTheOthers(t *testing.T) {
	const (
		byRates = "| old words | **1.78 ×** (89 against 50 a second) | old conditions † | `hit/varnish` |\n"
		byCPU   = "| a miss | **0.50 ×** (2 against 1 µs) | 1 KB † | `miss/nginx` |\n"
		gone    = "| a hit | **9 ×** | 1 KB | `hit/nginx` |\n"
	)
	p, err := newPage(t, "head\n"+pageBegin+byRates+byCPU+gone+"Measured with `gone`: a machine; its settings\n"+pageEnd+"tail\n")
	if err != nil {
		t.Fatal(err)
	}
	withMemory := contested(t, "workerd/edit", 10, 10, 30)
	withMemory.beside = "60 against 90 MiB"
	err = p.write(runSetting{"new", "2030-01-02", "another"}, []outcome{
		withMemory,
		contested(t, "hit/nginx", 10, 10, 25, 20),
		contested(t, "hit/varnish", 10, 11, 30),
		{figure: figure{name: "load/wrk"}, result: result{value: 0.5, sides: []side{{name: "ours", samples: []sample{{rate: 61_728, server: 0.5}}}, {name: "theirs", samples: []sample{{rate: 123_456, server: 1}}}}}},
		{figure: figure{name: "resident/file"}, result: result{value: 0.5, note: "144 of 288 MiB"}},
		{figure: figure{name: "idle/data"}, result: result{value: 1.5, beside: "1.5 against 0.5 KB"}},
		{figure: figure{name: "restart"}, result: result{value: 0.123}},
	})
	if !errors.Is(err, errNoisy) || !strings.Contains(err.Error(), "hit/varnish") {
		t.Errorf("error = %v; it should name the figure whose control disagreed", err)
	}
	text := readFile(t, p.path)
	for _, want := range []string{"head\n" + pageBegin, pageEnd + "tail\n", byRates, byCPU,
		"Measured with `new`: another\n\n" + earlierNote + "a machine\n",
		"| **2 ×** (10 against 20 µs) | 1 KB; fastest: side 3 | `hit/nginx` |",
		"| **3 ×** (10 against 30 µs; 60 against 90 MiB) |",
		"| **0.50 ×** (61 700 against 123 000 a second) | one core; the load generator was the limit | `load/wrk` |",
		"| **1.50 KB** (1.5 against 0.5 KB) |", "of 3 instances; 144 of 288 MiB |", "| **0.12 s** | 50 000 entries", "| not measured | 1 KB | `mirror/hit` |"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in:\n%s", want, text)
		}
	}
	if strings.Contains(text, "`gone`") {
		t.Errorf("the page names an earlier build:\n%s", text)
	}
	var svg struct {
		Rects []struct {
			Width string `xml:"width,attr"`
		} `xml:"rect"`
	}
	if err := xml.Unmarshal([]byte(readFile(t, filepath.Join(filepath.Dir(p.path), chartName))), &svg); err != nil {
		t.Fatal(err)
	}
	if r := svg.Rects; len(r) != 3 || r[1].Width != "400" || r[2].Width != "100" {
		t.Errorf("widths %v, want the background and the bars of CPU time, of 400 and 100", r)
	}
}

func TestRowsOfAnotherRunAreMarkedUntilTheyAreMeasuredAgain(t *testing.T) {
	const rows = "| a miss | **2 ×** | 1 KB | `miss/nginx` |\n| a start | **1 s** | cold | `restart` |\n"
	p, err := newPage(t, pageBegin+rows+"Measured with `old`: a machine\n"+pageEnd)
	if err != nil {
		t.Fatal(err)
	}
	measure := func(outcomes ...outcome) string {
		t.Helper()
		if p, err = openPage(p.path, 50_000); err == nil {
			err = p.write(runSetting{"new", "2030-01-02", "another"}, outcomes)
		}
		if err != nil {
			t.Fatal(err)
		}
		return readFile(t, p.path)
	}
	text := measure(contested(t, "hit/nginx", 10, 10, 25, 20))
	for _, want := range []string{"| 1 KB † | `miss/nginx` |", "| cold † | `restart` |", "side 3 | `hit/nginx` |", earlierNote + "a machine\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in:\n%s", want, text)
		}
	}
	text = measure(contested(t, "miss/nginx", 10, 10, 20), outcome{figure: figure{name: "restart"}, result: result{value: 0.123}})
	if strings.Contains(text, earlier) || strings.Contains(text, "a machine") {
		t.Errorf("all rows are from one build, and the page tells of another:\n%s", text)
	}
}

func TestAPageWithoutMarkersIsRefused(t *testing.T) {
	for _, text := range []string{"", pageBegin, pageEnd, pageEnd + pageBegin} {
		if _, err := newPage(t, text); err == nil {
			t.Errorf("no error for %q", text)
		}
	}
}

func TestThePageHasDefaultsOfItsOwn(t *testing.T) {
	parse := func(args ...string) (options, error) { return parseOptions(new(flag.FlagSet), args) }
	if o, err := parse("-page"); err != nil || o.rounds != pageRounds || o.duration != pageDuration || o.entries != pageEntries {
		t.Errorf("-page: %+v, %v", o, err)
	}
	if o, err := parse("-page", "-rounds", "9", "-duration", "3s"); err != nil || o.rounds != 9 || o.duration != 3*time.Second {
		t.Errorf("-page with rounds and a duration: %+v, %v", o, err)
	}
	if _, err := parse("-page", "-against", "other"); err == nil {
		t.Error("a comparison with another build may get into the page")
	}
}

func TestTheReadmeHasTheFiguresOfTheManual(t *testing.T) {
	p, err := openPage(filepath.Join("..", pagePath), fullEntries)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join("..", readmePath)
	if want, err := p.readme(path); err != nil || readFile(t, path) != want {
		t.Errorf("%v; the README should have this table, which make compare ARGS=-page writes:\n%s", err, p.readmeTable())
	}
}

func TestTheReadmeNamesTheBestPeerAndTheBestWithADisk(t *testing.T) {
	p, err := newPage(t, pageBegin+pageEnd)
	if err != nil {
		t.Fatal(err)
	}
	miss := contested(t, "site/miss", 1200, 1200, 300, 50, 200)
	for i, name := range []string{"nginx, plain", "HAProxy" + noDisk, "nginx, sendfile"} {
		miss.sides[firstPeer+i].name = name
	}
	miss.rankPeers()
	sides := []*entrant{{}, {}, {name: "Varnish" + noDisk}}
	tail := outcome{figure: figure{name: "site/tail"}, result: compareSides(sides, map[*entrant]float64{sides[0]: 4000, sides[2]: 2000}, "µs")}
	if err := p.write(runSetting{"new", "2030-01-02", "a machine"}, []outcome{miss, tail}); err != nil {
		t.Fatal(err)
	}
	if want := "; peers: HAProxy, no disk: 50 µs · nginx, sendfile: 200 µs |"; !strings.Contains(readFile(t, p.path), want) {
		t.Errorf("%q is missing in %s", want, p.rows["site/miss"])
	}
	const want = "|\n| CPU time: a plain page's miss | 1 200 µs | HAProxy, 50 µs | nginx, 200 µs |\n" +
		"| 99th percentile of hits beside misses | 4 000 µs | Varnish, 2 000 µs | none |\n"
	if got := p.readmeTable(); !strings.HasSuffix(got, "---"+want) {
		t.Errorf("got\n%swant only the rows\n%s", got, want)
	}
}
