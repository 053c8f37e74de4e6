package mcp

import (
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/serverjson"
)

// These are the limits of the official registry.
const (
	defaultLimit = 30
	maxLimit     = 100
	minSearch    = 3 // characters
)

// A query says what a list has.
type query struct {
	limit   int
	search  string // a part of the name, in lower case; "": all names
	version string // latest, or the version; "": all
	since   int64  // Unix ms; only what has changed since then; 0: all
	deleted bool   // deleted versions too
	after   cursor
}

// A cursor names the last row of a page. So it survives a change of the list,
// and another node can go on from it. If version is empty, the page had all of
// the server.
//
// It also has the search, because VS Code leaves that out when it asks for the
// next page.
type cursor struct{ name, version, search string }

// String returns the cursor in characters that need no encoding in a URL: VS
// Code does not encode them.
func (c cursor) String() string {
	return base64.RawURLEncoding.EncodeToString([]byte(c.name + "\x00" + c.version + "\x00" + c.search))
}

func parseCursor(text string) (cursor, error) {
	raw, err := base64.RawURLEncoding.Strict().DecodeString(text)
	parts := strings.Split(string(raw), "\x00")
	// The decoder passes over line breaks.
	if err != nil || strings.ContainsAny(text, "\r\n") || len(parts) != 3 || registry.CheckName(parts[0]) != nil {
		return cursor{}, face.Fail(http.StatusBadRequest, "cursor: %q is none; give the nextCursor of the page before, or none for the first page", text)
	}
	return cursor{parts[0], parts[1], parts[2]}, nil
}

// parseQuery reads the parameters. An empty one counts as absent, as for the
// official registry. So do the statuses of the errors.
func parseQuery(c face.Call) (q query, err error) {
	q.limit = defaultLimit
	if text, _ := c.Query("cursor"); text != "" {
		if q.after, err = parseCursor(text); err != nil {
			return q, err
		}
		q.search = q.after.search
	}
	if text, _ := c.Query("limit"); text != "" {
		if q.limit, err = strconv.Atoi(text); err != nil || q.limit < 1 || q.limit > maxLimit {
			return q, face.Fail(http.StatusUnprocessableEntity, "limit: %q: a number from 1 to %d expected", text, maxLimit)
		}
	}
	if text, _ := c.Query("search"); text != "" {
		if utf8.RuneCountInString(strings.TrimSpace(text)) < minSearch {
			return q, face.Fail(http.StatusUnprocessableEntity, "search: %q: at least %d characters of the name expected", text, minSearch)
		}
		q.search = strings.ToLower(text)
	}
	q.version, _ = c.Query("version")
	if q.deleted, err = boolean(c, "include_deleted"); err != nil {
		return q, err
	}
	return q, q.parseSince(c)
}

// parseSince reads updated_since. Whoever follows the changes has to learn what
// was deleted.
func (q *query) parseSince(c face.Call) error {
	text, _ := c.Query("updated_since")
	if text == "" {
		return nil
	}
	since, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return face.Fail(http.StatusBadRequest, "updated_since: %q: a time as in 2026-08-07T13:15:04.280Z expected", text)
	}
	if said, _ := c.Query("include_deleted"); said != "" && !q.deleted {
		return face.Fail(http.StatusBadRequest, "include_deleted: with updated_since, the list always has deleted servers; leave out include_deleted")
	}
	q.since, q.deleted = since.UnixMilli(), true
	return nil
}

func boolean(c face.Call, key string) (bool, error) {
	text, _ := c.Query(key)
	if text == "" {
		return false, nil
	}
	value, err := strconv.ParseBool(text)
	if err != nil {
		return false, face.Fail(http.StatusUnprocessableEntity, "%s: %q: true or false expected", key, text)
	}
	return value, nil
}

// fits reports whether the list may have a server whose name this is in lower
// case.
func (q *query) fits(lower string) bool { return strings.Contains(lower, q.search) }

// versions appends the indexes of those versions of a record that the list has,
// in the order of their texts.
func (q *query) versions(dst []int, rec *registry.Record) []int {
	if q.version == registry.LabelLatest {
		if i := latestOf(rec, q.deleted); i >= 0 && q.has(rec, i) {
			dst = append(dst, i)
		}
		return dst
	}
	for i := range rec.Versions {
		if (q.version == "" || q.version == rec.Versions[i].Version) && q.has(rec, i) {
			dst = append(dst, i)
		}
	}
	return dst
}

// has reports whether the list has a version, if the client wants versions of
// this text. Records have whole milliseconds, so a version of the very
// millisecond of updated_since may come once more rather than never. So does a
// version without a time, which may have changed at any moment.
func (q *query) has(rec *registry.Record, i int) bool {
	v := &rec.Versions[i]
	return (q.deleted || v.Status != serverjson.StatusDeleted) &&
		(q.since == 0 || v.Updated == 0 || v.Updated >= q.since) &&
		(rec.Key.Name != q.after.name || q.after.version != "" && v.Version > q.after.version)
}
