package main

import (
	"encoding/xml"
	"errors"
	"flag"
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

func TestARunReplacesTheTablesAndTheChart(t *testing.T) {
	p, err := newPage(t, "head\n"+pageBegin+"an old value\n"+pageEnd+"tail\n")
	if err != nil {
		t.Fatal(err)
	}
	rates := func(ours, theirs, busy float64) result {
		return result{value: ours / theirs, sides: []side{{"ours", []sample{{rate: ours, server: busy}}}, {"theirs", []sample{{rate: theirs, server: 1}}}}}
	}
	err = p.write("2030-01-02", []string{"machine: one"}, []outcome{
		{figure: figure{name: "hit/nginx"}, result: rates(123_456, 61_728, 1)},
		{figure: figure{name: "hit/redis"}, result: rates(500, 1000, 0.5)},
		{figure: figure{name: "restart"}, result: result{value: 0.123}},
		{figure: figure{name: "hit/varnish"}, err: missing("varnishd", "install it")},
	})
	if !errors.Is(err, errMissing) || !strings.Contains(err.Error(), "hit/varnish") {
		t.Errorf("error = %v; it should name the figure that is missing", err)
	}
	text := readFile(t, p.path)
	for _, want := range []string{"head\n" + pageBegin, pageEnd + "tail\n", "- date: 2030-01-02\n- machine: one\n",
		"| **2 ×** (123 000 against 61 700) | 1 KB, no TLS | `hit/nginx` |", "; the load generator was the limit | `hit/redis` |",
		"| **0.12 s** | 50 000 entries"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in:\n%s", want, text)
		}
	}
	if strings.Contains(text, "an old value") || strings.Contains(text, "hit/varnish") {
		t.Errorf("the page has what this run did not measure:\n%s", text)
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
		t.Errorf("widths %v, want the background and bars of 400 and 100", r)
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
	if _, err := parse("-page", "-only", "hit/nginx"); err == nil {
		t.Error("a part of the figures may replace the page")
	}
}
