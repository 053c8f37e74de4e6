package file

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/targets"
)

// A snapshot is the combined content of all files. It is never changed.
type snapshot struct {
	records    map[string]*registry.Record
	unread     map[string]error     // services that exist, but cannot be read
	names      []string             // names of both, sorted
	unknown    error                // set if a file could never be read; any name may be in it
	dataErrors []registry.DataError // of all files
	other      error                // the errors of broken files that have had no service
	until      time.Time            // from then on the snapshot must be made again, even if no file changes; zero: never

	unknowns, others []error // what unknown and other are made of
	nameless         []error // of the records that are left out, and have no usable name
}

// mostJoined is how many errors an error lists, because each lookup may repeat it.
const mostJoined = 10

// joinFirst joins the first errors, and counts the others.
func joinFirst(errs []error) error {
	if len(errs) > mostJoined {
		errs = append(errs[:mostJoined:mostJoined], fmt.Errorf("and %d more", len(errs)-mostJoined))
	}
	return errors.Join(errs...)
}

// combine makes one snapshot of all files. If one file's part of a service
// cannot be read, the whole service counts as unreadable, because the remaining
// parts would be a wrong answer.
func combine(contents []*content, documents bool) *snapshot {
	s := &snapshot{records: map[string]*registry.Record{}, unread: map[string]error{}}
	rows := map[string][]*registry.Record{}
	files := map[string][]string{} // of each row
	add := func(rec *registry.Record, file string) {
		name := rec.Key.Name
		for _, f := range rec.DataErrors {
			s.dataErrors = append(s.dataErrors, registry.DataError{Where: file, Err: f.Err})
		}
		rows[name], files[name] = append(rows[name], rec), append(files[name], file)
	}
	var groups []placed
	for _, c := range contents {
		if c.err != nil {
			s.broken(c)
			continue
		}
		for _, rec := range c.records {
			add(rec, c.path)
		}
		for _, g := range c.groups {
			groups = append(groups, placed{g, c.path})
		}
		for _, u := range c.unread {
			s.doubt(u.Name, fmt.Errorf("%s: %w", c.path, u.Err))
		}
		for _, f := range c.dataErrors {
			s.doubt("", fmt.Errorf("%s: %w", c.path, f.Err))
		}
	}
	for _, service := range unite(groups) {
		rec := service.record(documents)
		rec.Revision = registry.Revision{Token: token(rec)}
		add(rec, service[0].file)
	}
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		s.put(name, rows[name], files[name])
	}
	s.unknown, s.other = joinFirst(s.unknowns), joinFirst(s.others)
	s.keepGone(contents)
	for name := range s.unread {
		delete(s.records, name)
	}
	s.names = slices.Sorted(maps.Keys(s.records))
	s.names = append(s.names, slices.Collect(maps.Keys(s.unread))...)
	slices.Sort(s.names)
	return s
}

// put makes the record of a service from its rows, which may be in several files.
func (s *snapshot) put(name string, rows []*registry.Record, files []string) {
	if len(rows) == 1 {
		s.records[name] = rows[0]
		return
	}
	where := strings.Join(slices.Compact(files), ", ")
	rec, err := registry.Unite(rows)
	if err != nil {
		s.doubt(name, fmt.Errorf("%s: %w", where, err))
		return
	}
	noted := 0 // the data errors of the rows come first
	for _, row := range rows {
		noted += len(row.DataErrors)
	}
	for _, f := range rec.DataErrors[noted:] {
		s.dataErrors = append(s.dataErrors, registry.DataError{Where: where, Err: f.Err})
	}
	rec.Revision = registry.Revision{Token: token(rec)}
	s.records[name] = rec
}

// doubt notes that a service cannot be read. The name is "" if that is
// unreadable, too.
func (s *snapshot) doubt(name string, err error) {
	s.dataErrors = append(s.dataErrors, registry.DataError{Err: err})
	if name == "" {
		s.nameless = append(s.nameless, err)
	} else if s.unread[name] == nil {
		s.unread[name] = err
	}
}

func (s *snapshot) broken(c *content) {
	s.dataErrors = append(s.dataErrors, registry.DataError{Err: c.err})
	if len(c.names) == 0 {
		s.others = append(s.others, c.err)
	}
	if !c.read {
		s.unknowns = append(s.unknowns, c.err)
	}
	for _, name := range c.names {
		if s.unread[name] == nil {
			s.unread[name] = c.err
		}
	}
}

// keepGone treats services as unreadable, not as removed, if they have just
// disappeared from a file that was written in place.
func (s *snapshot) keepGone(contents []*content) {
	for _, c := range contents {
		until := c.at.Add(believe)
		if len(c.gone) == 0 || !time.Now().Before(until) {
			continue
		}
		for _, name := range c.gone {
			if s.records[name] == nil && s.unread[name] == nil {
				s.unread[name] = fmt.Errorf("%s lacks %q since it was written in place; that is believed once it has rested for %v", c.path, name, believe)
				if s.until.IsZero() || until.Before(s.until) {
					s.until = until
				}
			}
		}
	}
}

// equal reports whether both have the same content.
func (s *snapshot) equal(other *snapshot) bool {
	same := func(a, b error) bool { return a.Error() == b.Error() }
	return maps.EqualFunc(s.records, other.records, func(a, b *registry.Record) bool { return a.Revision == b.Revision }) &&
		maps.EqualFunc(s.unread, other.unread, same) && (s.unknown == nil) == (other.unknown == nil) &&
		fmt.Sprint(s.dataErrors) == fmt.Sprint(other.dataErrors) && s.until.Equal(other.until)
}

// token returns a hash of a record's content, for its revision, with its wishes
// and data errors. The content does not show the data errors, because it lacks the parts
// that cannot be read.
func token(rec *registry.Record) string {
	token := fmt.Sprintf("%016x", rec.ContentHash())
	if rec.Wishes != registry.NoWishes {
		token += fmt.Sprintf(" %v", rec.Wishes)
	}
	if len(rec.DataErrors) > 0 {
		h := fnv.New64a()
		fmt.Fprint(h, rec.DataErrors)
		token += fmt.Sprintf(" %016x", h.Sum64())
	}
	return token
}

// A placed is a target group with the file that it comes from.
type placed struct {
	targets.Group
	file string
}

// A service is the list of all groups with the same service name, in the order
// of the files.
type service []placed

// unite collects the groups of each service, because one job may be spread over
// many groups and files.
func unite(groups []placed) []service {
	var services []service
	at := map[string]int{}
	for _, g := range groups {
		i, ok := at[g.Service]
		if !ok {
			i = len(services)
			at[g.Service] = i
			services = append(services, nil)
		}
		services[i] = append(services[i], g)
	}
	return services
}

// record returns the record of a service.
func (s service) record(document bool) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Name: s[0].Service}, Wishes: registry.NoWishes}
	var raws []json.RawMessage
	for _, g := range s {
		raws = append(raws, g.Raw)
		rec.DataErrors = append(rec.DataErrors, g.DataErrors...)
		rec.Instances = append(rec.Instances, g.Instances(g.Label)...)
	}
	rec.DropRepeats()
	if document {
		rec.Document, _ = json.Marshal(raws) // cannot fail, because each part is valid JSON
		rec.MediaType = "application/json"
	}
	return rec
}
