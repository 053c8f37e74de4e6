package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"time"
)

const (
	downloadedFiles = 4
	// downloadRest outlasts whatever a server remembers of a file for a minute.
	downloadRest = 65 * time.Second
	// A round has so few answers that two nodes differ by more than mostApart on a quiet machine.
	downloadsApart = 0.10
)

// singleDownloads returns a contest in whose rounds each file of 100 MB is read once, after a rest.
func singleDownloads(rest time.Duration) contest {
	c := workload{mirror: true, folder: hugePath, names: downloadedFiles, conns: 1, nginx: []nginxSetting{nginxSendfile}}.contest()
	c.lasting, c.rest, c.play, c.tolerance = true, rest, downloadEach, downloadsApart
	return c
}

// downloadEach lets the servers take turns of one download. A server pays only for its own turns,
// because the rest of a round is long beside them.
func downloadEach(ctx context.Context, entrants []*entrant) ([]share, error) {
	shares := make([]share, len(entrants))
	for file := range downloadedFiles {
		for _, i := range rand.Perm(len(entrants)) {
			e, alone := entrants[i], entrants[i:i+1]
			began := readClocks(alone)[0]
			if err := downloadHuge(ctx, e.front.url(file)); err != nil {
				return nil, fmt.Errorf("%s: %w", e.name, err)
			}
			shares[i].cpu += readClocks(alone)[0].since(began, e.server.cores)
			shares[i].answers++
		}
	}
	return shares, nil
}

func downloadHuge(ctx context.Context, url string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := local.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	// The wrapper hides ReadFrom, which would read in small pieces.
	n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, resp.Body, make([]byte, 1<<20))
	if err == nil && n != hugeSize {
		err = fmt.Errorf("%s: status %d with %d bytes", url, resp.StatusCode, n)
	}
	return err
}
