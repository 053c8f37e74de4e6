package adapter

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A mended guest may read what the one that failed has left unread.
func TestTheTapeOfAFailureHasTheRestOfABody(t *testing.T) {
	m, err := guest.Load("../testdata/adapter/echo.wasm", "", "")
	if err != nil {
		t.Fatal(err)
	}
	f := &Fixture{Config: map[string]any{"url": "http://h"}, Exchanges: []Exchange{{Request: "GET http://h/s/web", Status: 418, Answer: "unread"}}}
	trial, err := NewTrial(m, f, true, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer trial.Close()
	_, err = trial.Call(&Case{Lookup: "web"})
	failed, ok := errors.AsType[*signed](err)
	if !ok {
		t.Fatal(err)
	}
	taped := &Fixture{}
	if failed.tape.fill(taped); len(taped.Exchanges) != 1 || taped.Exchanges[0].Answer != "unread" {
		t.Errorf("%+v", taped.Exchanges)
	}
}

func TestTheTapeCopiesNoSharedPage(t *testing.T) {
	r, list := httptest.NewRequest(http.MethodGet, "http://h/all", nil), []byte("all names")
	rd := &reading{pages: &pages{}, name: "web"}
	s, ctx := rd.slot(digest{}), t.Context()
	ctx, _ = registry.MeterAge(ctx)
	s.Begin(ctx, "")(&page{status: http.StatusOK, body: list}, registry.Evidence{}, nil)
	e, _, err := rd.share(ctx, s, &pageRequest{}, mostTaped, nil)
	if err != nil {
		t.Fatal(err)
	}
	i := &instance{tape: newTape(mostTaped)}
	i.tape.answered(i.tape.asked("", nil, r, nil), e, nil)
	for range 2 {
		if _, err := i.receive(e, make([]byte, 4)); err != nil {
			t.Fatal(err)
		}
	}
	if taped := i.tape.tracks[0].steps[0].answer; string(taped) != "all name" || &taped[0] != &list[0] {
		t.Errorf("the tape has %q, or a copy", taped)
	}
}

func TestASecretIsReplacedAcrossChunks(t *testing.T) {
	f := &Fixture{Exchanges: []Exchange{{Chunks: []Step{{answer: []byte("1\n{\"token\":\"MADE")}, {answer: []byte("-UP\"}\n")}}}}}
	f.redact(nil)
	if c := f.Exchanges[0].Chunks; c[0].Answer != "1\n{\"token\":\"" || c[1].Answer != "redacted-1\"}\n" {
		t.Errorf("%+v", c)
	}
}
