package main

import (
	"context"
	"fmt"
)

// connectNginx compares hits that have a connection each.
func connectNginx(ctx context.Context, b *bench) (result, error) {
	o, err := b.origin()
	if err != nil {
		return result{}, err
	}
	ours, err := b.documentURL(ctx)
	if err != nil {
		return result{}, err
	}
	theirs, err := b.nginxDocument(ctx, nginxSetup{label: "nginx-connect", origin: o.address, listen: tunedListen})
	if err != nil {
		return result{}, err
	}
	for _, url := range []string{ours, theirs} {
		if err := closes(url); err != nil {
			return result{}, err
		}
	}
	const header = "Connection: close"
	return b.versus(ctx, contender{"edgecache", b.wrk(ours, "-H", header)}, contender{"nginx", b.wrk(theirs, "-H", header)})
}

// closes checks that a server says that it closes the connection when it is asked
// to. wrk would go on using the connection otherwise.
func closes(url string) error {
	resp, _, err := getWith(local, url)
	if err == nil && !resp.Close {
		err = fmt.Errorf("%s: the answer does not end its connection", url)
	}
	return err
}
