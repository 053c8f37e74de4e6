package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

func TestForgetWaitsForSuspectsOnlyIfTheNodeIsUnsynced(t *testing.T) {
	for want, synced := range map[string]bool{"b is only suspect": true, "b (2) is forgotten": false, "only these members had are lost": false} {
		var lists atomic.Int64
		admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			state := "suspect"
			if r.URL.Path == "/v1/members" && lists.Add(1) > 2 {
				state = "failed"
			}
			w.Header().Set("Content-Type", "application/json")
			if r.URL.Path == "/v1/members" {
				fmt.Fprintf(w, `{"members":[{"name":"b","id":"2","state":%q}]}`, state)
			} else {
				fmt.Fprintf(w, `{"synced":%t,"forgotten":"2"}`, synced)
			}
		}))
		t.Cleanup(admin.Close)
		expectRun(t, 0, want, "forget", "--failed", "--address", admin.URL)
	}
}

func TestMembersAdvisesAForgetThatReachesTheNodeAndSaysWhatItDid(t *testing.T) {
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Path == "/v1/fleet" {
			fmt.Fprint(w, `{"lost":[{"name":"site","forget":"site"}],"awaited":[{"name":"shop"}]}`)
		} else {
			fmt.Fprint(w, `{"forgotten":"site"}`)
		}
	}))
	t.Cleanup(admin.Close)
	expectRun(t, 0, "edgecache forget site --address "+admin.URL, "members", "leaves", "--address", admin.URL)
	expectRun(t, 0, "shop  missing", "members", "leaves", "--address", admin.URL)
	expectRun(t, 0, "site is forgotten", "forget", "site", "--address", admin.URL)
}
