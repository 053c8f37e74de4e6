package adapter

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
)

// A Socket is one connection. If several have the same URL, they are used in their order,
// and the last one again for all further connections.
type Socket struct {
	Open     string `yaml:"open"`            // tcp://…, tls://… or unix://…; the dialogue is always in plain text
	Error    string `yaml:"error,omitempty"` // unavailable, timeout or denied, instead of a dialogue
	Dialogue []Step `yaml:"dialogue,omitempty"`
}

// A Step is a part of a dialogue, or a chunk of a body. Its fields happen in their order.
type Step struct {
	Request    string        `yaml:"request,omitempty"`     // what the guest must write
	RequestHex string        `yaml:"request_hex,omitempty"` // the same in hexadecimal, where ?? is any byte
	After      time.Duration `yaml:"after,omitempty"`       // the pause after the request and the step before
	Answer     string        `yaml:"answer,omitempty"`
	AnswerHex  string        `yaml:"answer_hex,omitempty"`
	Close      bool          `yaml:"close,omitempty"`  // the server closes the connection
	Cut        bool          `yaml:"cut,omitempty"`    // the connection breaks
	Repeat     bool          `yaml:"repeat,omitempty"` // the step, which must be the last, happens again and again

	request, answer []byte
	wild            map[int]bool // the places in request where any byte will do
}

// A Query is a question to the DNS, with its answer. Equal questions are used like equal
// requests, see [Exchange].
type Query struct {
	Query    string   `yaml:"query"`             // SRV _web._tcp.example.com
	Records  []string `yaml:"records,omitempty"` // as in a zone file; those of another name or type are additional
	NotFound bool     `yaml:"not_found,omitempty"`
	Error    string   `yaml:"error,omitempty"` // unavailable, timeout or denied, instead of an answer

	question string // see questionOf
	records  []dns.RR
}

func checkOutcome(text string) error {
	if !slices.Contains([]string{"", "unavailable", "timeout", "denied"}, text) {
		return fmt.Errorf("error: %q: unavailable, timeout or denied expected", text)
	}
	return nil
}

func checkPause(after time.Duration) error {
	if after < 0 || after%time.Millisecond != 0 {
		return fmt.Errorf("after: %s: whole milliseconds from 0 expected", after)
	}
	return nil
}

func (s *Socket) read() error {
	u, err := allowlist.ParseSocket(s.Open)
	if err != nil {
		return fmt.Errorf("open: %w", err)
	}
	s.Open = u.String()
	return errors.Join(checkOutcome(s.Error), readSteps("dialogue", s.Dialogue))
}

func readSteps(key string, steps []Step) error {
	for i := range steps {
		if err := steps[i].read(i == len(steps)-1); err != nil {
			return fmt.Errorf("%s[%d]: %w", key, i, err)
		}
	}
	return nil
}

func (s *Step) read(last bool) (err error) {
	if s.request, s.wild, err = bytesOf("request", s.Request, s.RequestHex); err != nil {
		return err
	}
	var wild map[int]bool
	switch s.answer, wild, err = bytesOf("answer", s.Answer, s.AnswerHex); {
	case err != nil:
		return err
	case len(wild) > 0:
		return errors.New("answer_hex: ?? is only for requests")
	case checkPause(s.After) != nil:
		return checkPause(s.After)
	case !last && (s.Close || s.Cut || s.Repeat):
		return errors.New("close, cut and repeat are only for the last step")
	case s.Repeat && len(s.request) == 0 && (s.After == 0 || len(s.answer) == 0):
		return errors.New("repeat: a request expected, or an answer with after")
	}
	return nil
}

// bytesOf reads bytes that are given as text or in hexadecimal, which may have spaces.
func bytesOf(key, text, digits string) (b []byte, wild map[int]bool, err error) {
	if digits == "" {
		return []byte(text), nil, nil
	}
	if text != "" {
		return nil, nil, fmt.Errorf("%s or %[1]s_hex expected, not both; use two steps", key)
	}
	wild = map[int]bool{}
	for pair := range slices.Chunk([]byte(strings.Join(strings.Fields(digits), "")), 2) {
		if string(pair) == "??" {
			wild[len(b)], b = true, append(b, '?')
		} else if b, err = hex.AppendDecode(b, pair); err != nil {
			return nil, nil, fmt.Errorf("%s_hex: %q: pairs of hexadecimal digits expected", key, pair)
		}
	}
	return b, wild, nil
}

// questionOf returns the one spelling of a question.
func questionOf(kind uint16, name string) string {
	return dns.Type(kind).String() + " " + dns.CanonicalName(name)
}

func (q *Query) read() error {
	kind, name, _ := strings.Cut(q.Query, " ")
	if !slices.Contains(queryTypes, dns.StringToType[kind]) || !plainName.MatchString(dns.Fqdn(name)) {
		return fmt.Errorf("query: %q: A, AAAA, TXT or SRV and a name expected", q.Query)
	}
	q.question, q.records = questionOf(dns.StringToType[kind], name), nil
	for i, line := range q.Records {
		zone := dns.NewZoneParser(strings.NewReader(line), ".", "") // unlike dns.NewRR, it includes no files
		rr, ok := zone.Next()
		if !ok {
			return errors.Join(fmt.Errorf("records[%d]: %q: a record as in \"a.example.com. 30 A 10.0.0.1\" expected", i, line), zone.Err())
		}
		q.records = append(q.records, rr)
	}
	return checkOutcome(q.Error)
}

// answer returns the message with which a server would answer.
func (q *Query) answer(asked *dns.Msg) *dns.Msg {
	m := new(dns.Msg).SetReply(asked)
	if q.NotFound {
		m.Rcode = dns.RcodeNameError
	}
	for _, rr := range q.records {
		if questionOf(rr.Header().Rrtype, rr.Header().Name) == q.question {
			m.Answer = append(m.Answer, rr)
		} else {
			m.Extra = append(m.Extra, rr)
		}
	}
	return m
}
