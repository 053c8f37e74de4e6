package expr

import (
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/go-bexpr/grammar"

	"github.com/edgecache/edgecache/registry"
)

func testRecord(instances int) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Registry: "consul", Name: "web"}, Kind: registry.KindService}
	for i := range instances {
		rec.Instances = append(rec.Instances, registry.Instance{
			ID: "web-" + strconv.Itoa(i), Health: registry.HealthPassing, Weight: registry.DefaultWeight, Zone: "eu-1" + string(rune('a'+i%3)),
			Tags: []string{"v1"}, Metadata: registry.MetadataOf(map[string]string{"canary": "false"}),
			Endpoints: []registry.Endpoint{{Address: "10.0.0." + strconv.Itoa(i%250), Port: 8080}},
		})
	}
	rec.Seal(1 << 50)
	return rec
}

// A budget is a meter of so many steps.
type budget struct {
	Meter
	left int
}

var errSpent = errors.New("the budget is spent")

func (b *budget) Spend(steps int) error {
	if b.left -= steps; b.left < 0 {
		return errSpent
	}
	return nil
}

func TestALongMatchEndsInTheMiddleOfItsText(t *testing.T) {
	e, err := Parse(`id matches "(b?){200}$"`, "")
	if err != nil {
		t.Fatal(err)
	}
	m := &budget{left: 1000}
	matches, err := MatchPattern(e.(*grammar.MatchExpression), strings.Repeat("b", 10_000), m)
	if matches || !errors.Is(err, errSpent) || m.left < -100 {
		t.Errorf("%t, %v with %d steps left, want the meter's error and no further work", matches, err, m.left)
	}
}

func TestVerdictsAreComputedOnceAndOnlyKeptWhole(t *testing.T) {
	x, err := compile(`not zone != "eu-1b"`)
	if err != nil {
		t.Fatal(err)
	}
	rec := testRecord(100)
	if x.Match(rec, 1, &budget{unlimited{}, 50}) {
		t.Error("half an evaluation has a result")
	}
	m := &budget{unlimited{}, 100}
	for i := range rec.Instances {
		if got, want := x.Match(rec, i, m), i%3 == 1; got != want {
			t.Fatalf("instance %d: %t, want %t", i, got, want)
		}
	}
}

// An unlimited meter never ends an evaluation.
type unlimited struct{}

func (unlimited) Spend(int) error                    { return nil }
func (unlimited) Pause()                             {}
func (unlimited) Acquire(lock chan<- struct{}) error { lock <- struct{}{}; return nil }

func TestExprErrorsSayWhereAndWhatIsRight(t *testing.T) {
	for text, want := range map[string]string{
		`zonee == "a"`:                      `byte 1: zonee: no field "zonee"; did you mean "zone"?`,
		`id == "x" and quux == 1`:           `byte 15: quux: no field "quux"; there are address`,
		`port == "many"`:                    `byte 1: port: "many" is not a valid integer`,
		`tls == maybe`:                      `is not a valid boolean`,
		`tags == "v1"`:                      `the operator "equal" does not go with a list`,
		`port matches "8.*"`:                `does not go with a integer`,
		`id matches "("`:                    `missing closing )`,
		`metadata.a.b == "c"`:               `a string has no field "b"`,
		`any zone as z { z == "a" }`:        `any and all need a list or a map`,
		`any endpoints as e { e.prt == 1 }`: `no field "prt"; did you mean "port"?`,
		`zone = "a"`:                        `byte 6: "=": one of ==, !=, in,`,
		``:                                  `byte 1: the end: a field or a value expected, as in zone == "a"`,
		`zone < "a"`:                        `byte 6: "<": one of ==`,
		`zone == "a" nad id == b`:           `byte 13: "nad": and, or, or the end expected`,
		"zone == a\x00 and id == b":         `byte 10: "\x00": and, or, or the end expected`,
		"id matches `(?i)[" + strings.Repeat("B-\U0001e942", 5) + "]`":         `wide ranges`,
		strings.Repeat("id matches `(?si:[B-\\x{1e942}])` or ", 5) + "id == a": `wide ranges`,
		`not (zone == a`:                      `byte 15: the end: ) expected`,
		`(zone == a`:                          `byte 11: the end: ) expected`,
		`zone == "a`:                          `byte 9: the quotes that open here are not closed`,
		`zone == "\d"`:                        `byte 9: an escape that is none`,
		`version == 1.2.3`:                    `byte 12: "1.2.3" is not a number; a text needs quotes`,
		`zone == 'a'`:                         `byte 9: "'a'": a text goes into double quotes`,
		`"x" == zone`:                         `byte 1: "x": a field expected`,
		`any tags as t t == a`:                `byte 15: "t": { expected`,
		`id matches "(b?){1000}c"`:            `repeats so much`,
		`id == "` + strings.Repeat("x", 1100): `the most is 1024`,
		strings.Repeat("any tags as t { ", 3) + "t == x" + strings.Repeat(" }", 3): `2 deep`,
		strings.Repeat("(", 1000): `byte 1001: the end: a field or a value expected`,
	} {
		if _, err := compile(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60q: %v, want %q", text, err, want)
		}
	}
}

func TestExprMatches(t *testing.T) {
	rec := testRecord(3)
	for text, want := range map[string]string{
		`not in tags or id == "/web-1" or not not id == "web-2"`: "001",
		"id matches `(?i)^[A-Zа-я\\x{4e00}-\\x{9fff}]+-1`":       "010",
		`zone == "eu-1a"`:                                                             "100",
		`metadata.canary == "true"`:                                                   "000",
		`metadata.none != "x" and zone != "eu-1b"`:                                    "101",
		`"v1" in tags and port == 8080`:                                               "111",
		`any endpoints as e { e.address == "10.0.0.1" }`:                              "010",
		`weight == 1 and health == passing`:                                           "111",
		`tags contains "v2" or id matches "-[12]$"`:                                   "011",
		`((zone == a) or ((id == "web-1") and (port == 8080))) and not (tls == true)`: "010",
		`any endpoints as e { any tags as t { e.port == 8080 and t == "v1" } }`:       "111",
		`registered is empty and url is empty`:                                        "111",
		`all metadata as k, v { k == canary and v != x }`:                             "111",
		`any tags as t { t == v1 } and zone == "eu-1b"`:                               "010",
		strings.Repeat("(", 400) + `id == "web-1"` + strings.Repeat(")", 400):         "010",
		`id == "web\x2d1" or id == "a\"b\\"`:                                          "010",
		"id == `web-1` and \"/metadata/canary\" == false":                             "010",
		`metadata["canary"] != true and "eu-1" in zone`:                               "111",
		`id matches "^(web-0|web-2|` + strings.Repeat("w|", 450) + `x)$"`:             "101",
	} {
		x, err := compile(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		got := ""
		for i := range rec.Instances {
			got += map[bool]string{true: "1", false: "0"}[x.Match(rec, i, unlimited{})]
		}
		if got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

// Many goroutines use more expressions and records than are kept.
func TestExprCacheIsBoundedAndSafe(t *testing.T) {
	var e Cache
	records := make([]*registry.Record, 8)
	for i := range records {
		records[i] = testRecord(i + 1)
	}
	var all sync.WaitGroup
	for g := range 4 {
		all.Go(func() {
			for i := range 600 {
				text := `zone == "eu-1a" or id matches "x` + strconv.Itoa(i%400) + `"`
				x, err := e.Get(text)
				if err != nil || x.Text() != text {
					t.Errorf("%s: %v", text, err)
					return
				}
				rec := records[(i+g)%len(records)]
				for j := range rec.Instances {
					if x.Match(rec, j, unlimited{}) != (rec.Instances[j].Zone == "eu-1a") {
						t.Errorf("%s: instance %d is judged wrong", text, j)
					}
				}
			}
		})
	}
	all.Wait()
	if n := len(e.byText); n > maxCached {
		t.Errorf("%d expressions are kept, the most is %d", n, maxCached)
	}
}
