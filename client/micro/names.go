package micro

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/registry"
)

const (
	// listFor is how long a list is used, and listAgain how long one that may lack
	// names or could not be renewed.
	listFor   = time.Minute
	listAgain = time.Second
	// listLag is how long a name that was reported as changed may be missing in a list.
	listLag = 10 * time.Second
	// mostReported bounds the reported names that are kept one by one. If there are more,
	// all names count as changed.
	mostReported = 10_000
	// A node that answers with a stale list is loading a new one. So it is asked again
	// after stalePause, up to staleTries times in all.
	stalePause = 100 * time.Millisecond
	staleTries = 4
)

// names has the last list of names, and the names that were reported since. A report
// does not say whether a service has come or gone, so only a lookup can tell.
type names struct {
	asking sync.Mutex // allows one request for the list at a time

	mu     sync.Mutex           // protects the fields below
	known  map[string]time.Time // when each name was last reported; nil: nobody wants the names
	listed bool                 // there has been a list
	most   int                  // bounds known until the next list
	due    time.Time            // when the list must be asked for again
	heard  time.Time            // since when known has all reported names
}

// changed notes a change of a name, or with "" of any name.
func (n *names) changed(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.known == nil:
	case name == "" || len(n.known) >= n.most:
		n.due, n.heard = time.Time{}, time.Now()
	default:
		n.known[name] = time.Now()
	}
}

// A listNeed says what the process needs of the next list.
type listNeed struct {
	heard time.Time // a list from before may lack a name that was not reported either
	first bool      // there is no list yet, so a fresh one is worth a short wait
}

func (n *names) need() listNeed {
	n.mu.Lock()
	defer n.mu.Unlock()
	return listNeed{n.heard, !n.listed}
}

// forget drops a name that a lookup did not find, unless it was reported since then.
func (n *names) forget(name string, lookup time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.known[name].Before(lookup) {
		delete(n.known, name)
	}
}

// all returns the names in no order. If ask fails, the last list counts.
func (n *names) all(ask func() (list []string, complete bool, err error)) ([]string, error) {
	n.asking.Lock()
	defer n.asking.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	if began := time.Now(); began.After(n.due) {
		if n.due = began.Add(listFor); n.known == nil {
			n.known, n.most, n.heard = map[string]time.Time{}, mostReported, began
		}
		n.mu.Unlock()
		list, complete, err := ask()
		n.mu.Lock()
		if err != nil && !n.listed {
			n.due = time.Time{}
			return nil, err
		}
		if !complete && !n.due.IsZero() {
			n.due = time.Now().Add(listAgain)
		}
		if err == nil {
			n.replaceLocked(list, began)
		}
	}
	return slices.Collect(maps.Keys(n.known)), nil
}

func (n *names) replaceLocked(list []string, asked time.Time) {
	maps.DeleteFunc(n.known, func(_ string, reported time.Time) bool { return asked.Sub(reported) > listLag })
	for _, name := range list {
		if _, reported := n.known[name]; !reported {
			n.known[name] = time.Time{}
		}
	}
	n.listed, n.most = true, len(list)+mostReported
}

// A nodeList is a node's list of names.
type nodeList struct {
	names    []string
	complete bool // it has all names but those that were reported
	stale    bool
}

// askForNames returns the names from the first node that answers.
func askForNames(ctx context.Context, addresses string, o options, need listNeed) (nodeList, error) {
	var errs []error
	nodes := strings.Split(addresses, ",")
	for i, address := range nodes {
		c := o.client
		if c.Address = strings.TrimSpace(address); i < len(nodes)-1 {
			c.Timeout = nodePatience
		}
		list, err := askNodeForNames(ctx, c, o.registry, need)
		if err == nil {
			return list, nil
		}
		errs = append(errs, err)
	}
	return nodeList{}, errors.Join(errs...)
}

func askNodeForNames(ctx context.Context, o client.Options, in string, need listNeed) (nodeList, error) {
	c, err := client.New(o)
	if err != nil {
		return nodeList{}, err
	}
	defer c.Close()
	list := nodeList{complete: true}
	for q := (client.ListQuery{Registry: in, Kind: registry.KindService, Limit: 1000}); ; {
		page, err := askForPage(ctx, c, q, need.first && q.Cursor == "")
		if err != nil {
			return nodeList{}, err
		}
		for _, row := range page.Services {
			list.names = append(list.names, row.Name)
		}
		list.stale = list.stale || lags(page)
		list.complete = list.complete && page.Complete && !lags(page) && page.Age() <= time.Since(need.heard)
		if page.Cursor == "" || page.Cursor == q.Cursor {
			return list, nil
		}
		q.Cursor = page.Cursor
	}
}

// lags reports whether the node may lack a newer list. A freeze is no such outage.
func lags(page client.ListPage) bool { return page.Stale && !page.Frozen }

func askForPage(ctx context.Context, c *client.Client, q client.ListQuery, patient bool) (client.ListPage, error) {
	page, err := c.ListPage(ctx, q)
	for try := 1; err == nil && lags(page) && patient && try < staleTries; try++ {
		time.Sleep(stalePause)
		page, err = c.ListPage(ctx, q)
	}
	return page, err
}
