package filter

import "github.com/edgecache/edgecache/plugins/guest"

// A guest that allocates fills its memory with garbage, call after call. One call then
// finds the memory full, or starts a collection that takes more fuel than it has. That
// call is no worse than those before it, and a filter has no effects besides its
// verdict. So the call is repeated once, in an instance without garbage.

// afresh returns the instance in which to repeat a call that failed with err, and
// closes i. If garbage cannot be the reason, it returns nil, and leaves i as it is.
func (g *generation) afresh(i *instance, err error) *instance {
	if f, ok := err.(*guest.Failure); !ok || !garbageMayCause(f) || !i.littered() { //nolint:errorlint // a call returns it as it is
		return nil
	}
	fresh, err := g.instantiate()
	if err != nil {
		return nil
	}
	i.Close()
	fresh.asker, fresh.slow = i.asker, i.slow
	g.pool.replace(i, fresh)
	g.Stats.Recycled.Add(1)
	return fresh
}

// garbageMayCause excludes failures for time, because a collection takes a small part of it.
func garbageMayCause(f *guest.Failure) bool {
	return f.Kind != "busy" && f.Kind != "deadline"
}

// littered reports whether calls before the last one may have left garbage: the guest
// has a collector, or its memory has grown. For a script, that includes the lists of
// instances which its engine keeps.
func (i *instance) littered() bool {
	return i.Calls > 1 && (i.size > i.began || i.gen.Exports(guest.ExportIdle) || i.gen.Module.IsScript())
}
