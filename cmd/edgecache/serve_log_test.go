package main

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestWhatAClientTypesDoesNotFillTheLog(t *testing.T) {
	t.Parallel()
	testkit.WithoutRace(t)
	dir := t.TempDir()
	testkit.WriteFile(t, dir+"/services.yaml", webFile)
	testkit.WriteFile(t, dir+"/edgecache.yaml", twoPorts+"registries: [{name: files, type: file, path: "+dir+"/services.yaml}]\n")
	s := startServe(t, "--config", dir+"/edgecache.yaml")
	before := len(s.log.String())
	for range 10 {
		if status, answer := s.post("/v1/invalidate", `{"tags":["`+strings.Repeat("x", 900_000)+`"]}`); status != 200 {
			t.Fatalf("%d %s", status, answer)
		}
	}
	if got := len(s.log.String()) - before; got == 0 || got > 10*(4<<10+1000) {
		t.Errorf("%d bytes of log for 10 invalidations", got)
	}
}
