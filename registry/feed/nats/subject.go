package nats

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go/jetstream"
)

// checkSubject returns an error unless text can select subjects.
func checkSubject(text string) error {
	if strings.ContainsAny(text, " \t\r\n") {
		return fmt.Errorf("%q: a subject has no spaces", text)
	}
	parts := strings.Split(text, ".")
	for i, part := range parts {
		switch {
		case part == "":
			return fmt.Errorf("%q: a subject such as users.> expected, without an empty part", text)
		case part == ">" && i < len(parts)-1:
			return fmt.Errorf("%q: > stands for all that follows, so it must be the last part", text)
		case len(part) > 1 && strings.ContainsAny(part, "*>"):
			return fmt.Errorf("%q: * and > stand for whole parts, as in users.* or users.>", text)
		}
	}
	return nil
}

// checkStream returns an error if no message of a stream can have the subject. The
// server would accept the consumer, and never send anything.
func (o *Options) checkStream(c *jetstream.StreamConfig) error {
	elsewhere := c.Mirror != nil || len(c.Sources) > 0 || c.SubjectTransform != nil // its messages have other subjects
	if elsewhere || slices.ContainsFunc(c.Subjects, func(has string) bool { return overlap(has, o.Subject) }) {
		return nil
	}
	return fmt.Errorf("subject: the stream %s has no %s; it has %s", o.Stream, o.Subject, strings.Join(c.Subjects, ", "))
}

// overlap reports whether some subject fits both patterns.
func overlap(a, b string) bool {
	for a != "" && b != "" {
		var x, y string
		x, a, _ = strings.Cut(a, ".")
		y, b, _ = strings.Cut(b, ".")
		if x == ">" || y == ">" {
			return true
		}
		if x != y && x != "*" && y != "*" {
			return false
		}
	}
	return a == b
}

// keyOf returns what a subject has in place of the wildcards. If there are
// several, dots separate what they stand for. If there is none, the key is the
// whole subject.
func keyOf(pattern, subject string) string {
	if !strings.ContainsAny(pattern, "*>") {
		return subject
	}
	var key []string
	for pattern != "" && subject != "" {
		var part string
		part, pattern, _ = strings.Cut(pattern, ".")
		if part == ">" {
			key = append(key, subject)
			break
		}
		var found string
		found, subject, _ = strings.Cut(subject, ".")
		if part == "*" {
			key = append(key, found)
		}
	}
	return strings.Join(key, ".")
}
