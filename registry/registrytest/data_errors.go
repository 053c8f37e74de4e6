package registrytest

import (
	"errors"
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// odd returns an instance that nobody can connect to.
func odd(n int) registry.Instance {
	in := instance(n, 8000)
	in.Endpoints[0].Address += ",10.0.1.1"
	return in
}

// checkOddInstance puts an instance that nobody can connect to beside a valid
// one, and expects only the valid one to be left.
func checkOddInstance(c *checker) {
	c.u.Put("web", instance(1, 8001), odd(2))
	c.u.Put("db", instance(3, 5432))
	var rec *registry.Record
	var err error
	c.eventually("lookup of web without its odd instance", func() bool {
		if rec, err = c.lookup("web", nil); err == nil {
			err = rec.Check() // as the engine does
		}
		return err == nil && len(rec.DataErrors) == 1 && c.holds(rec, instance(1, 8001))
	}, func() string {
		if err != nil {
			return err.Error()
		}
		return fmt.Sprintf("%s, data errors %q", c.describe(rec), rec.DataErrors)
	})
	c.found("db", nil, instance(3, 5432))
}

// checkOddService makes one service unreadable. Lookups, lists and watches of
// the others must go on, and the unreadable service must not count as removed.
func checkOddService(c *checker) {
	c.put("db", instance(1, 5432))
	c.put("web", instance(2, 8001))
	var f *follower
	if c.u.Source.Can().Watch {
		f = c.follow("db", "web")
		defer f.close()
		f.has("db", instance(1, 5432))
		f.has("web", instance(2, 8001))
	}
	c.u.Put("db", odd(1))
	c.fails("lookup of the odd service", func() (bool, error) {
		rec, err := c.lookup("db", nil)
		if err == nil {
			if err = rec.Check(); err == nil {
				return true, nil
			}
			return false, &registry.UpstreamError{Registry: "of the suite", Err: err}
		}
		return false, err
	})
	c.put("web", instance(2, 8002))
	c.put("cart", instance(3, 80))
	if f != nil {
		f.has("web", instance(2, 8002))
		f.has("db", instance(1, 5432))
	}
	if c.u.Source.Can().List {
		c.listed("cart", "db", "web")
	}
	c.put("db", instance(4, 5433))
	if f != nil {
		f.has("db", instance(4, 5433))
	}
}

func needsAnyName(c *checker) string {
	return need(c.h.AnyName, "the upstream takes only usable names")
}

// checkOddName puts a service whose name no client can ask for. Lookups, lists and watches of
// the others must go on, and the engine must be able to report it.
func checkOddName(c *checker) {
	const name = "odd//name"
	c.put("web", instance(1, 8001))
	c.u.Put(name, instance(2, 80))
	c.put("db", instance(3, 5432))
	if c.u.Source.Can().List {
		var names []string
		var err error
		c.eventually("list of db and web that reports the odd name", func() bool {
			names, err = c.list()
			reported := slices.Contains(names, name) || errors.Is(err, registry.ErrIncomplete) || c.leftOut() == 1
			return reported && slices.Contains(names, "db") && slices.Contains(names, "web")
		}, func() string { return fmt.Sprintf("%q, %v", names, err) })
	}
	if c.u.Source.Can().Watch {
		f := c.follow("web")
		defer f.close()
		f.has("web", instance(1, 8001))
		c.put("web", instance(1, 8002))
		f.has("web", instance(1, 8002))
	}
}

func (c *checker) leftOut() (records int) {
	if s, ok := c.u.Source.(interface{ LeftOut() (int, error) }); ok {
		records, _ = s.LeftOut()
	}
	return records
}
