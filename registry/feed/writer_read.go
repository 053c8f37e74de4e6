package feed

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/units"
	"github.com/edgecache/edgecache/registry"
)

// mostAhead bounds how far the time of a message may lie in the future. Such a message
// shuts out all others of its name until that time has come.
const mostAhead = 10 * time.Minute

// read returns the changes that a message makes, and its writes.
func (w *Writer) read(msg *Message) (changes []registry.Change, writes []Write, err error) {
	action, err := w.mapper.actionOf(msg)
	switch {
	case err != nil || action == actionIgnore:
		return nil, nil, err
	case action == actionAll:
		return []registry.Change{{Selector: registry.Selector{All: true}}}, nil, nil
	}
	names, single, err := w.mapper.namesOf(msg)
	if len(names) == 0 {
		return nil, nil, err
	}
	for _, s := range names {
		changes = append(changes, registry.Change{Selector: s, Hard: true})
	}
	write := Write{Delete: action == actionDelete || msg.Value == nil}
	if write.Stamp, err = w.stampOf(msg); err != nil {
		return nil, nil, fmt.Errorf("time: %w", err)
	}
	if !write.Delete {
		if !single {
			return nil, nil, errors.New("key: several names, but one value")
		}
		if write.Value, err = w.valueOf(msg); err != nil {
			return nil, nil, fmt.Errorf("value: %w", err)
		}
		if write.TTL, err = w.ttlOf(msg); err != nil {
			return nil, nil, fmt.Errorf("ttl: %w", err)
		}
		names = names[:1]
	}
	for _, s := range names {
		write.Name = s.Key.Name
		if err := w.store.Check(write); err != nil {
			return nil, nil, fmt.Errorf("%q: %w", clipped(write.Name), err)
		}
		writes = append(writes, write)
	}
	return changes, writes, nil
}

// valueOf returns the value as it is written. Unlike at other places, null and an
// empty body count as something.
func (w *Writer) valueOf(msg *Message) ([]byte, error) {
	p := *w.mapper.value
	if p.part == "body" && len(p.in) == 0 {
		return msg.Value, nil
	}
	value, err := p.bytes(msg)
	if errors.Is(err, errNotThere) && len(p.in) > 0 {
		if part, doc, bad := p.partOf(msg); bad == nil {
			if null, bad := p.in.Raw(doc.of(part)); bad == nil {
				return null, nil
			}
		}
	}
	return value, err
}

func (w *Writer) stampOf(msg *Message) (Stamp, error) {
	at := msg.Sent
	if p := w.mapper.time; p != nil {
		text, err := p.text(msg)
		if err == nil {
			at, err = parseTime(text)
		}
		if err != nil && msg.Value != nil { // a tombstone has no body that could tell a time
			return "", err
		} else if err != nil {
			at = msg.Sent
		}
	}
	switch {
	case at.Unix() < 0:
		return "", errors.New("it is before 1970")
	case time.Until(at) > mostAhead:
		return "", fmt.Errorf("%s is more than %s ahead of this node's clock", at.UTC().Format(time.RFC3339), mostAhead)
	}
	return NewStamp(at, msg.Partition, msg.Offset), nil
}

// parseTime reads a time in RFC 3339, or in seconds or a smaller unit since 1970. It
// keeps every nanosecond.
func parseTime(text string) (time.Time, error) {
	if at, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return at, nil
	}
	number := text
	if f, err := strconv.ParseFloat(text, 64); err == nil && strings.ContainsAny(text, "eE") {
		number = strconv.FormatFloat(f, 'f', -1, 64)
	}
	whole, fraction, _ := strings.Cut(number, ".")
	n, err := strconv.ParseInt(whole, 10, 64)
	if err != nil || n <= 0 || strings.Trim(fraction, "0123456789") != "" {
		return time.Time{}, fmt.Errorf("%q: RFC 3339, or seconds or a smaller unit since 1970 expected", clipped(text))
	}
	perSecond := int64(1)
	for n/perSecond >= 1e11 { // until the year 5138 a second has eleven digits
		perSecond *= 1000
	}
	billionths, _ := strconv.ParseInt((fraction + "000000000")[:9], 10, 64) // these are digits
	return time.Unix(n/perSecond, (n%perSecond*1e9+billionths)/perSecond), nil
}

// ttlOf returns the first TTL above zero, or zero.
func (w *Writer) ttlOf(msg *Message) (time.Duration, error) {
	for _, p := range w.ttls {
		text, err := p.text(msg)
		if errors.Is(err, errNotThere) {
			continue
		} else if err != nil {
			return 0, err
		}
		ttl, err := units.ParseDuration(text)
		if n, bad := strconv.ParseFloat(text, 64); bad == nil && !math.IsNaN(n) {
			ttl, err = time.Duration(math.Ceil(max(0, min(n*float64(w.writing.TTLUnit), 1<<62)))), nil
		}
		if err != nil {
			return 0, fmt.Errorf("%s: %q: a number or a duration such as 30s expected", p, clipped(text))
		}
		if ttl > 0 {
			return ttl, nil
		}
	}
	return 0, nil
}
