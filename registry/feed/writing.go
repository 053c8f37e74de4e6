package feed

import (
	"errors"
	"fmt"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Writing says whether a feed applies its messages to its registry, and how. The
// [Mapping] has the places of the name, the action, the value and the time.
type Writing struct {
	Write   bool             `yaml:"write,omitempty"`
	TTL     registry.Strings `yaml:"ttl,omitempty"` // places of the value's TTL; the first with one above zero counts
	TTLUnit time.Duration    `yaml:"ttl_unit"`      // of a TTL that is a number
	History time.Duration    `yaml:"history"`       // how long the store keeps the stamp of a name
	Results Results          `yaml:"results,omitempty"`
}

// Results says where a message is published once it is applied.
type Results struct {
	Topic  string `yaml:"topic,omitempty"`  // "": nowhere
	Change string `yaml:"change,omitempty"` // the word that replaces the action of a change; "": it stays
	Delete string `yaml:"delete,omitempty"` // likewise, of a deletion
}

// WritingDefaults returns the settings that a configuration starts from.
func WritingDefaults() Writing { return Writing{TTLUnit: time.Second, History: 24 * time.Hour} }

const leastHistory = time.Minute

// Check returns all mistakes at once, also those that only show beside the feed's
// mapping. Each begins with the key of its field.
func (w Writing) Check(m Mapping) error {
	if !w.Write {
		if len(w.TTL) > 0 || w.Results != (Results{}) {
			return errors.New("write: missing; ttl and results need write: true")
		}
		return nil
	}
	_, err := w.places()
	errs := []error{err}
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if m.Value == "" {
		bad("value: missing; the place of what is written expected, such as body or /value")
	}
	if w.TTLUnit <= 0 {
		bad("ttl_unit: %s: a unit such as 1s or 1ms expected", w.TTLUnit)
	}
	if w.History < leastHistory {
		bad("history: %s: at least %s expected", w.History, leastHistory)
	}
	if w.Results.Change != "" || w.Results.Delete != "" {
		if w.Results.Topic == "" {
			bad("results.topic: missing; the topic for the results expected")
		}
		if p, err := parsePlace(m.Action); err != nil || p.part == "key" || p.part == "body" && len(p.in) == 0 {
			bad("results: change and delete replace the word at action, which must be a header or a JSON pointer into the body")
		}
	}
	return errors.Join(errs...)
}

func (w Writing) places() (places []place, err error) {
	for _, text := range w.TTL {
		p, bad := parsePlace(text)
		if bad != nil {
			err = errors.Join(err, fmt.Errorf("ttl: %w", bad))
		}
		places = append(places, p)
	}
	return places, err
}
