package handler_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/edgecache/edgecache/pdk/go/handler"
)

var verdict = handler.Verdict{Until: time.UnixMilli(7), Header: http.Header{"one": nil, "Two": {"x"}}}

func guard(t *testing.T, check func(http.ResponseWriter)) *handler.Answer {
	t.Helper()
	handler.Guard(nil, func(w http.ResponseWriter, _ http.Header) { check(w) })
	r := httptest.NewRequest(http.MethodGet, "/a", nil)
	r.Header = http.Header{"One": {"1"}, "Two": {"2"}, "Three": {"3"}}
	answer, err := handler.Host{}.Serve(r)
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

func TestAVerdictHoldsForAllURLsOnlyIfTheGuardHasNotSeenOne(t *testing.T) {
	a := guard(t, func(http.ResponseWriter) { handler.Admit(verdict) })
	if !a.Admitted || !a.AllURLs || !a.Until.Equal(verdict.Until) || fmt.Sprint(a.Header) != "map[Three:[3] Two:[x]]" {
		t.Errorf("%+v", a)
	}
	a = guard(t, func(http.ResponseWriter) {
		if r, err := handler.Request(); err == nil && r.URL.Path == "/a" {
			handler.Admit(handler.Verdict{})
		}
	})
	if !a.Admitted || a.AllURLs || !a.Until.IsZero() {
		t.Errorf("after Request: %+v", a)
	}
	a, err := serve(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { handler.Admit(verdict) }), "")
	if err != nil || !a.Admitted || a.AllURLs {
		t.Errorf("with Handle: %+v, %v", a, err)
	}
}

func TestAGuardThatIsUnclearAdmitsNobody(t *testing.T) {
	if a := guard(t, func(http.ResponseWriter) {}); a.Admitted || a.Status != http.StatusForbidden {
		t.Errorf("without a word: %+v", a)
	}
	a := guard(t, func(w http.ResponseWriter) {
		http.Error(w, "no", http.StatusUnauthorized)
		handler.Admit(verdict)
	})
	if a.Admitted || a.Status != http.StatusUnauthorized {
		t.Errorf("with both: %+v", a)
	}
}

func TestAGuardsEditsOfTheRequestGoOn(t *testing.T) {
	a := guard(t, func(http.ResponseWriter) {
		r, _ := handler.Request()
		r.Header.Del("Three")
		r.Header.Set("Two", "loses to the verdict")
		r.Header.Set("User", "ann")
		handler.Admit(verdict)
	})
	if fmt.Sprint(a.Header) != "map[Two:[x] User:[ann]]" {
		t.Errorf("%+v", a)
	}
}
