package adapter

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// callTrialTime is how long a version has in its trial for its list, and for the first sync of its watch.
const callTrialTime = 5 * time.Second

// Stage builds a version of an adapter and closes it again. Unless held is nil, it compares
// the version with the running one: whole records, the list, and the first sync of the watch.
func (s *Set) Stage(ctx context.Context, o Options, m *guest.Module, held guest.Held) (c guest.Comparison, err error) {
	running := s.running()[o.Name]
	if running == nil {
		return c, registry.ErrNotFound
	}
	next, err := s.scratch(o, m)
	if err != nil {
		return c, err
	}
	defer next.current.Load().close()
	if held == nil {
		return c, nil
	}
	// A copy of the running version takes the calls, so that its counts and values stay as they are.
	old, err := s.scratch(running.options, running.current.Load().Module)
	if err != nil {
		return c, fmt.Errorf("a copy of the running version: %w", err)
	}
	defer old.current.Load().close()
	t := newComparing(old, next, held)
	t.whole = true
	t.ExpectSamePlugin()
	t.compareAll(ctx)
	t.compareCalls(ctx, old)
	return t.Comparison, nil
}

// compareCalls compares the list and the watch with those of a copy of the running version.
func (t *comparing) compareCalls(ctx context.Context, former *Adapter) {
	if former.Can().List && !(former.ListsByWatch() && t.next.ListsByWatch()) {
		t.compareNames(ctx, former, "list", t.next.Can().List, (*Adapter).listed)
	}
	if former.Can().Watch {
		t.compareNames(ctx, former, "watch", t.next.Can().Watch, (*Adapter).firstSync)
	}
}

// A census has the names that a call gives, each with its instances if the call has them.
type census map[string]int

func (c census) names() []string { return slices.Sorted(maps.Keys(c)) }

func (a *Adapter) listed(ctx context.Context) (census, error) {
	names, err := a.List(ctx)
	all := census{}
	for _, name := range names {
		all[name] = 0
	}
	return all, err
}

// firstSync returns what a watch reports until it says that it has all.
func (a *Adapter) firstSync(ctx context.Context) (census, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	seen, synced := census{}, false
	err := a.Watch(ctx, registry.Revision{}, nil, func(e registry.Event) {
		switch {
		case synced:
		case e.Kind == registry.EventSynced:
			synced = true
			stop()
		case e.Kind == registry.EventUpsert:
			seen[e.Name] = len(e.Record.Instances)
		case e.Kind == registry.EventDelete:
			delete(seen, e.Name)
		}
	})
	if !synced {
		return nil, errors.Join(err, ctx.Err())
	}
	return seen, nil
}

// compareNames compares the names that a call gives. If the running version fails, the
// registry may be to blame. The new one is then only refused if it says that there are no
// names, although lookups have found some.
func (t *comparing) compareNames(trial context.Context, former *Adapter, call string, can bool, take func(*Adapter, context.Context) (census, error)) {
	ask := func(a *Adapter) (census, error) {
		ctx, cancel := context.WithTimeout(trial, a.limit(callTrialTime))
		defer cancel()
		ctx, ok := t.held.AwaitTurn(ctx, t.Name)
		if !ok {
			return nil, errNoTurn
		}
		return take(a, ctx)
	}
	d := guest.Difference{Key: registry.Key{Registry: t.Name}, Request: call, Change: guest.ChangeDiffers, Running: "it has one", New: "it has none"}
	if can {
		was, unknown := ask(former)
		if unknown != nil && (t.Compared == 0 || former.DeclinesWatch()) {
			return
		}
		is, err := ask(t.next)
		d.Running, d.New = namesBeside(was.names(), is.names()), namesBeside(is.names(), was.names())
		switch {
		case errors.Is(err, errNoTurn), unknown != nil && (err != nil || len(is) > 0):
			return
		case unknown != nil:
			d.Change, d.Running = guest.ChangeFails, "no answer in time, but lookups find names"
		case err != nil && t.next.DeclinesWatch():
			d.New = "it has none"
		case err != nil:
			d.Change, d.Running, d.New = guest.ChangeFails, namesBeside(was.names(), was.names()), strings.SplitN(err.Error(), "\n", 2)[0]
		case len(is) == 0 && len(was) > 0:
			d.Change = guest.ChangeFails
		default:
			t.measureCall(&d, was, is)
		}
	}
	if t.Calls = append(t.Calls, call); d.Change != "" {
		t.Differences = append(t.Differences, d)
	}
}

var errNoTurn = errors.New("the registry's rate or breaker allows no call")

// measureCall counts the losses of a call that both versions have answered, and completes d.
func (t *comparing) measureCall(d *guest.Difference, was, is census) {
	had, has := 0, 0
	for _, name := range was.names() {
		n, found := is[name]
		one := guest.Difference{Key: registry.Key{Name: name}, New: "missing"}
		if found {
			one.New = fmt.Sprintf("%d of %d instances", n, was[name])
		}
		t.MeasureOne("names of the "+d.Request, !found || n == 0 && was[name] > 0, one)
		if was[name] > 0 {
			t.Measure(registry.PluginLoss{What: "instances of the " + d.Request, Lost: was[name] - n, Of: was[name]}, one)
		}
		had, has = had+was[name], has+n
	}
	switch {
	case maps.Equal(was, is):
		d.Change = ""
	case d.Running == d.New:
		d.Running, d.New = fmt.Sprintf("%s, %d instances", d.Running, had), fmt.Sprintf("%s, %d instances", d.New, has)
	}
}

// namesBeside describes a sorted list by what another one lacks.
func namesBeside(list, other []string) string {
	const most = 5
	only := slices.DeleteFunc(slices.Clone(list), func(name string) bool {
		_, both := slices.BinarySearch(other, name)
		return both
	})
	count := fmt.Sprintf("%d names", len(list))
	if len(list) == 1 {
		count = "1 name"
	}
	if len(only) == 0 {
		return count
	}
	if len(only) > most {
		only = append(only[:most], "…")
	}
	return count + ", with " + strings.Join(only, " ")
}

// firstDifference describes in what two records with the same instances differ first. It
// returns "" twice if clients would see no difference.
func firstDifference(a, b *registry.Record) (inA, inB string) {
	byID := map[string]registry.Instance{}
	for _, in := range b.Instances {
		byID[in.ID] = in
	}
	for _, in := range a.Instances {
		x, y := reflect.ValueOf(in), reflect.ValueOf(byID[in.ID])
		for i := range x.NumField() {
			field := strings.ToLower(x.Type().Field(i).Name)
			if inA, inB = shown(x.Field(i).Interface()), shown(y.Field(i).Interface()); inA != inB && field != "raw" {
				return in.ID + " has " + field + " " + inA, in.ID + " has " + field + " " + inB
			}
		}
	}
	if inA, inB = shown(a.Metadata), shown(b.Metadata); inA != inB {
		return "metadata " + inA, "metadata " + inB
	}
	if inA, inB = shown(a.Versions), shown(b.Versions); inA != inB {
		return "versions " + inA, "versions " + inB
	}
	if !bytes.Equal(a.Document, b.Document) {
		return shown(a.Document), shown(b.Document)
	}
	return "", ""
}

func shown(v any) string {
	var parts []string
	switch v := v.(type) {
	case string:
		return fmt.Sprintf("%q", v)
	case []byte:
		return fmt.Sprintf("a document of %d bytes, crc %08x", len(v), crc32.ChecksumIEEE(v))
	case []registry.Endpoint:
		for _, e := range v {
			text := fmt.Sprintf("%s %s %s:%d %s", e.Name, e.Protocol, e.Address, e.Port, e.URL)
			if e.TLS {
				text += " tls"
			}
			parts = append(parts, strings.Join(strings.Fields(text), " "))
		}
	case registry.Metadata:
		for key, value := range v.All() {
			parts = append(parts, fmt.Sprintf("%s=%q", key, value))
		}
	case []registry.Version:
		return fmt.Sprintf("%d, crc %08x", len(v), crc32.ChecksumIEEE(fmt.Append(nil, v)))
	default:
		return fmt.Sprint(v)
	}
	return "[" + strings.Join(parts, ", ") + "]"
}
