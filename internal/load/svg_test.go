package load_test

import (
	"bytes"
	"encoding/xml"
	"io"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/load"
)

func TestADrawingHasTextsAndNoMarkupOfOthers(t *testing.T) {
	const title = `</text><script>alert("1")</script>&amp;` + "\u200fעברית"
	r := &load.Result{
		Curve:   []load.Point{{Percentile: 0, MS: 0.1}, {Percentile: 90, MS: 1}, {Percentile: 100, MS: 30}},
		Periods: []load.Period{{At: 1, P50: 0.1, P99: 1, Max: 30}, {At: 2}},
	}
	for _, r := range []*load.Result{r, {}} {
		decoder, found := xml.NewDecoder(bytes.NewReader(r.SVG(title))), false
		for {
			token, err := decoder.Token()
			if err == io.EOF {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			switch token := token.(type) {
			case xml.StartElement:
				if token.Name.Local == "script" {
					t.Error("the title has become markup")
				}
			case xml.CharData:
				found = found || string(token) == title
			}
		}
		if !found {
			t.Error("the title is not there as it was")
		}
	}
}

func TestADrawingHasRatesFailuresAndTheMedian(t *testing.T) {
	r := &load.Result{
		Rate: 400, Seconds: 4, All: load.Figures{Failed: 80, Stale: 40},
		Curve:   []load.Point{{Percentile: 0, MS: 0.1}, {Percentile: 90, MS: 1}, {Percentile: 100, MS: 30}},
		Periods: []load.Period{{At: 2, PerSecond: 400}, {At: 4, PerSecond: 200, Failed: 80, Stale: 40}},
	}
	svg := string(r.SVG(""))
	for what, want := range map[string]string{
		"the median":                          ">50%<",
		"the sum of the failures":             ">failed: 80 in all<",
		"a rate that falls to half":           `"70.0,610.0 480.0,610.0 480.0,670.0 890.0,670.0 "`,
		"40 failures a second in the end":     `"70.0,920.0 480.0,920.0 480.0,800.0 890.0,800.0 "`,
		"half as many stale answers as these": `"70.0,920.0 480.0,920.0 480.0,860.0 890.0,860.0 "`,
	} {
		if !strings.Contains(svg, want) {
			t.Errorf("%s is missing: no %s in\n%s", what, want, svg)
		}
	}
}
