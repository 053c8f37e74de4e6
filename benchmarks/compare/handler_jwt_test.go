package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

func TestNewTokensNeverComeTwice(t *testing.T) {
	fresh := &tokens{byRound: map[int][]string{}}
	all := slices.Concat(fresh.of(0, turn), fresh.of(1, turn), fresh.toCheck(), knownUsers())
	if !slices.Equal(fresh.of(1, turn), fresh.of(1, turn)) {
		t.Error("two sides get different tokens")
	}
	if slices.ContainsFunc(all, func(token string) bool { return len(token) != len(all[0]) }) {
		t.Error("the lengths differ, so wrk cannot cut the tokens out")
	}
	if distinct := slices.Compact(slices.Sorted(slices.Values(all))); len(distinct) != len(all) {
		t.Errorf("%d of %d tokens are distinct", len(distinct), len(all))
	}
	const report = "\ncounted 3 0 0\n"
	if _, err := (wrkLoad{}).answersOnce(report, 3); err != nil {
		t.Error(err)
	}
	if _, err := (wrkLoad{}).answersOnce(report, 2); err == nil {
		t.Error("a round may use a token twice")
	}
}

func TestAGuardThatChecksNoSignatureGetsNoFigure(t *testing.T) {
	for _, checks := range []bool{true, false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if checks && !slices.Contains(knownUsers(), strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")) {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			_, _ = io.WriteString(w, document)
		}))
		if err := guarding(knownTokens).check(server.URL, ""); (err == nil) != checks {
			t.Errorf("it checks: %t; error = %v", checks, err)
		}
		server.Close()
	}
}
