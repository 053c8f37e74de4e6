// Command postgres is an adapter that reads services from a table in PostgreSQL, and
// follows its changes with LISTEN. The README in the folder above describes the table.
package main

import (
	"context"
	"strings"
	"unicode/utf8"

	edgecache "github.com/edgecache/edgecache/pdk/go/adapter"
	"github.com/edgecache/edgecache/pdk/go/adapter/stream"
)

var (
	config settings
	shared *table // for lookups and lists; nil: not connected yet
)

func init() {
	edgecache.Adapter(start, lookup, list, nil)
	stream.Register(watch)
}

func main() {}

func start() (err error) {
	config, err = readSettings()
	return err
}

// connected returns the connection of this instance. The host ends a call at its
// deadline, and repeats one that has failed on an old connection.
func connected() (t *table, err error) {
	if shared == nil || shared.conn.IsClosed() {
		shared, err = open(context.Background(), nil)
	}
	return shared, err
}

func lookup(name, _ string) (edgecache.Answer, error) {
	answer := edgecache.NotFound()
	if !storable(name) {
		return answer, nil
	}
	t, err := connected()
	if err != nil {
		return answer, err
	}
	err = t.services(context.Background(), []string{name}, func(_ string, _ uint64, record []byte) {
		answer = edgecache.Found(append([]byte(nil), record...), "")
	})
	return answer, err
}

// storable reports whether a text column can hold a name. PostgreSQL answers any other
// with an error, which would look like an outage.
func storable(name string) bool { return utf8.ValidString(name) && !strings.Contains(name, "\x00") }

func list(string) (names []string, next string, err error) {
	t, err := connected()
	if err == nil {
		names, err = t.names(context.Background())
	}
	return names, "", err
}
