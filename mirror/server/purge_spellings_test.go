package server_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestAnInvalidationCoversEachSpellingOfItsURLAndNoOtherURL(t *testing.T) {
	equal := [][]string{
		{"/b%C3%BCro", "/b%c3%bcro", "/%62%C3%bcro"},
		{"/b%25C3%25BCro"},
		{"/~a(1)", "/%7Ea%281%29"},
		{"/a/b"},
		{"/a%2Fb", "/a%2fb"},
		{"/a//%7e", "/a//~"},
		{"/a?q=ü:&r", "/a?q=%c3%bc%3A&r"},
		{"/a?q=ü:%26r"},
	}
	all := slices.Concat(equal...)
	n := start(t, obedient, purgingFrom("127.0.0.1"), withPurger)
	expect := func(want []string, request string, headers ...string) {
		t.Helper()
		n.expect(200, request, headers...)
		outdated := slices.DeleteFunc(slices.Clone(all), func(target string) bool { return n.expect(200, "GET "+target).hit() })
		if !slices.Equal(outdated, want) {
			t.Errorf("after %s, %q are outdated, want %q", request, outdated, want)
		}
	}
	expect(all, "PURGE /*")
	for _, spellings := range equal {
		for _, target := range spellings {
			expect(spellings, "PURGE "+target)
			expect(spellings, "PURGE "+target, bearer("p"))
			if !strings.Contains(target, "?") { // a write to a site covers each query
				expect(spellings, "PUT "+target, "X-Status: 200")
			}
		}
	}
	for _, target := range []string{"/büro", "/./bü*", "/%62%c3*", "/b%c*"} {
		expect(equal[0], "PURGE "+target)
	}
	for _, target := range all {
		if !slices.ContainsFunc(n.calls(), func(r *http.Request) bool { return r.Method == http.MethodGet && r.RequestURI == target }) {
			t.Errorf("the origin has not got %s as it was written", target)
		}
	}
}
