package file

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/targets"
)

// believe is how long a file that was written in place must stay unchanged
// before the services that it lacks count as removed. Until then a script may
// still be writing the file line by line.
const believe = 2 * time.Second

// A content is the result of reading one file. It is never changed.
type content struct {
	found
	parsed
	sum   [sha256.Size]byte // of the text
	names []string          // names of its services, sorted
	err   error             // why the file cannot be read; the other fields then have its last readable content
	read  bool              // whether it could be read at least once
	gone  []string          // services that disappeared when the file was written in place
	at    time.Time
}

// readContent reads a file. before is its previous content, or nil.
func readContent(f found, format, service string, before *content) *content {
	c := &content{found: f, at: time.Now()}
	text, err := textfile.Read(f.path)
	if err != nil {
		return before.failed(f, err)
	}
	c.read, c.sum = true, sha256.Sum256(text)
	if before != nil && before.read && before.err == nil && before.sum == c.sum {
		c.parsed, c.names = before.parsed, before.names // a long file takes seconds to parse
	} else {
		if c.parsed, err = parse(text, f.path, format); err != nil {
			return before.failed(f, fmt.Errorf("%s: %w", f.path, err))
		}
		for _, rec := range c.records {
			rec.Revision = registry.Revision{Token: token(rec)}
			rec.Instances = slices.Clone(rec.Instances) // the parser leaves room for more, which would double the copy
		}
		c.nameGroups(service)
		c.names = c.parsed.services()
	}
	lostAll := before != nil && len(before.names) > 0 && len(c.names) == 0
	if dataError := c.firstDataError(); lostAll && dataError != nil { // a changed format must not pass for a removal
		return before.failed(f, fmt.Errorf("%s: %w; no record has a usable name", f.path, dataError))
	}
	switch {
	case before == nil || !before.read || before.info == nil || !os.SameFile(before.info, f.info):
	case same(before.found, f): // the file has not changed, and was read again only to be sure
		c.gone, c.at = before.gone, before.at
	default:
		for _, name := range slices.Concat(before.names, before.gone) {
			if _, stays := slices.BinarySearch(c.names, name); !stays {
				c.gone = append(c.gone, name)
			}
		}
	}
	return c
}

// failed returns the content of a file that can no longer be read.
func (c *content) failed(f found, err error) *content {
	if c == nil {
		return &content{found: f, err: err}
	}
	n := *c
	n.found, n.err, n.gone = f, err, nil
	return &n
}

// mayBeEmptied reports whether the file is empty, and has not had records in edgecache's own form.
func (c *content) mayBeEmptied() bool {
	return errors.Is(c.err, errEmpty) && len(c.records) == 0 && len(c.unread) == 0
}

// nameGroups names the groups that have no label for it. They get the
// configured service or, without one, the name of the file, as prometheus.yml
// does with job_name.
func (c *content) nameGroups(service string) {
	if service == "" {
		base := filepath.Base(c.path)
		service = strings.TrimSuffix(base, filepath.Ext(base))
	}
	c.groups = slices.DeleteFunc(c.groups, func(g targets.Group) bool {
		if g.Service != "" {
			return false
		}
		err := registry.CheckName(service)
		if err != nil {
			c.dataErrors = append(c.dataErrors, registry.DataError{Err: fmt.Errorf("no label names the service, nor can the file: %w", err)})
		}
		return err != nil
	})
	for i := range c.groups {
		c.groups[i].Service = cmp.Or(c.groups[i].Service, service)
	}
}

// services returns the sorted names of the services in a file.
func (p *parsed) services() []string {
	var names []string
	for _, rec := range p.records {
		names = append(names, rec.Key.Name)
	}
	for _, u := range p.unread {
		if u.Name != "" {
			names = append(names, u.Name)
		}
	}
	for i := range p.groups {
		names = append(names, p.groups[i].Service)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// firstDataError returns why a service or a group of a file is left out, or nil if none is.
func (p *parsed) firstDataError() error {
	switch {
	case len(p.unread) > 0:
		return p.unread[0].Err
	case len(p.dataErrors) > 0:
		return p.dataErrors[0].Err
	}
	return nil
}
