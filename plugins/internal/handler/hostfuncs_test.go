package handler_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/internal/handler"
)

func TestTheImportsDoWhatTheABISays(t *testing.T) {
	s := openSite(t, "waits", handler.Options{Config: map[string]any{"password": "made-up-word"}})
	for commands, want := range map[string]string{
		"i0|i5|hx-none|r200":            "GET http://site/a?token=x -1 -1",
		"sGET /x|t2|b2|c2|t2|r200":      "2 200 of /x 0 -10",
		"aGET /x|aGET /y|t3|l3|b3|r200": "2 3 200 5 of /y",
		"sGET /denied|e|r200":           "-4 denied: not in allow",
		"aGET /denied|t2|e|r200":        "2 -4 denied: not in allow",
		"qGET /slow|t2|r200":            "2 -3",
		"qGET /stalls|t2|l2|r200":       "2 ",
		"aGET /slow|w1|c2|r200":         "2 0",
		"sGET /x|R200~:body: 2|c2":      "of /x",
		"sGET /huge|l2|e|r200":          "2 -6 the body is too large: this handler reads or makes a whole body of at most 8 MiB",
		"kGET /x|e|r200":                "-6 too many: a request may make 100 fetches",
		"sGET /x~A: 1\r~B: 2|e|r200":    "-5 invalid: header A: a value without line breaks",
		"r200~A: 1\rSet-Cookie: a":      "error: it has set no response: invalid: header A: a value without line breaks",
		"r200|r200~A b: 1":              `"A b: 1": a header as in`,
		"sGET /x|r200~A: 1~:body: 2":    `":body: 2": a header as in`,
		"r200~A: 1~~<p>":                `"": a header as in`,
		"R200~:headers: 7":              "there is no such handle",
		"r199":                          "a status from 200 to 599 expected",
		"r600":                          "a status from 200 to 599 expected",
		"i5":                            "error: it returned 0 without http_respond",
		"n":                             "error: it waits, and has neither a request under way nor a timer",
		"aGET /slow|c2|n":               "error: it waits, and has neither",
		"Fit is made-up-word":           "error: INTERNAL: it is ",
		strings.Repeat("sGET /large|", 9) + "l2|l3|l4|l5|l6|l7|l8|l9|l10|e|r200": "4194304 -6 too many bytes of bodies: one call may hold 32 MiB",
	} {
		s.visit(commands).expect(want)
	}
	s.visit("#|r200").expect("1")
	if all := fmt.Sprint(s.status(), s.Stats.Log(0)); strings.Contains(all, "made-up-word") || strings.Contains(all, "token=") || !strings.Contains(all, "INTERNAL") {
		t.Errorf("a secret shows, or the failure does not: %s", all)
	}
}

func TestHeadersAndBodiesPassTheGuest(t *testing.T) {
	s := openSite(t, "blocks", handler.Options{})
	v := s.visit("sPUT /x~:body: 1~:headers: 1~:drop: cookie~host: h~x: 1|R201~:headers: 2~:drop: a~:body: 2~b: 4~b: 5")
	v.body = web.BodyOf([]byte("sent"), false)
	result, err := s.Handle(t.Context(), v)
	if err != nil {
		t.Fatal(err)
	}
	if r := s.fetched[0]; !r.Inherits || r.Body != v.body || fmt.Sprint(r.Header) != "map[Cookie:[] X:[1]]" {
		t.Errorf("fetched %+v", r)
	}
	if got := fmt.Sprint(result.Status, result.Header, result.Cacheable, result.Volatile); got != "201 map[B:[4 5] C:[3]] true true" {
		t.Error(got)
	}
	if _, stream, _ := result.Body.Take(); stream == nil {
		t.Error("the body was read")
	}
}

func TestTheHostAllocatesLittleForAResponseThatIsPassedOn(t *testing.T) {
	testkit.WithoutRace(t)
	s := openSite(t, "blocks", handler.Options{})
	v := s.visit("sGET /x~:headers: 1|R200~:body: 2~etag: 1~server: a~content-type: b~cache-control: c")
	allocs := testing.AllocsPerRun(200, func() {
		if _, err := s.Handle(t.Context(), v); err != nil {
			t.Fatal(err)
		}
		s.fetched = s.fetched[:0]
	})
	const most = 26 // with those of the site
	if allocs > most {
		t.Errorf("%v allocations, want at most %d", allocs, most)
	}
}

func BenchmarkForward(b *testing.B) {
	for module, commands := range map[string]string{"blocks": "sGET /x~:headers: 1|", "waits": "aGET /x~:headers: 1|t2|"} {
		b.Run(module, func(b *testing.B) {
			s := openSite(b, module, handler.Options{})
			v := s.visit(commands + "R200~:headers: 2~:body: 2")
			b.ReportAllocs()
			for b.Loop() {
				if _, err := s.Handle(b.Context(), v); err != nil {
					b.Fatal(err)
				}
				s.fetched = s.fetched[:0]
			}
		})
	}
}
