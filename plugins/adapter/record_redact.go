package adapter

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/recording"
)

// secretsOf returns the secrets in a request, as far as their names show them.
func secretsOf(r *http.Request, body string) []string {
	return slices.Concat(outbound.SecretsOfHeader(r.Header), outbound.SecretsOfBody(r.URL.RawQuery), outbound.SecretsOfBody(body))
}

// redact replaces the secrets in a fixture by placeholders. A secret has the same
// placeholder everywhere, so the adapter still makes the recorded requests from the
// recorded configuration and answers. sent are the secrets of the requests.
func (f *Fixture) redact(sent []string) {
	replace := recording.NewPlaceholders(f.secrets(sent), len(f.Sockets) > 0)
	f.Config = replace.InConfig(f.Config)
	for name, text := range f.Secrets {
		f.Secrets[name] = replace.InValue(text)
	}
	for key, text := range f.Values {
		f.Values[key] = replace.InValue(text)
	}
	for _, s := range f.Sockets {
		redactSteps(s.Dialogue, replace)
	}
	for i := range f.DNS {
		q := &f.DNS[i]
		q.Query, q.Records = replace.In(q.Query), slices.Clone(q.Records)
		for j, line := range q.Records {
			q.Records[j] = replace.In(line)
		}
	}
	for i := range f.Exchanges {
		e := &f.Exchanges[i]
		e.Request, e.Answer = replace.In(e.Request), replace.In(e.Answer)
		redactSteps(e.Chunks, replace)
		if e.Body != nil {
			e.Body = new(replace.In(*e.Body))
		}
		if e.Cut != nil {
			e.Cut = new(len(e.Answer))
		}
		for name, value := range e.AnswerHeaders {
			e.AnswerHeaders[name] = replace.InValue(value)
		}
	}
	for i := range f.Cases {
		f.Cases[i].redact(replace)
	}
}

func (c *Case) redact(replace *recording.Placeholders) {
	before := fmt.Sprint(c.Record)
	c.Error, c.Version, c.Have, c.Record = replace.In(c.Error), replace.In(c.Version), replace.In(c.Have), replace.InForm(c.Record)
	if strings.HasPrefix(c.Version, hashed) && fmt.Sprint(c.Record) != before {
		c.Version = "" // it is a hash of the record with the secret
	}
	if c.Lookup = replace.In(c.Lookup); c.Poll != nil {
		c.Poll = new(replace.In(*c.Poll))
	}
	if c.Cursor != nil {
		c.Cursor = new(replace.In(*c.Cursor))
	}
	for _, commit := range append([]Commit{{Emits: c.Emits}}, c.Commits...) {
		for j := range commit.Emits {
			commit.Emits[j].Upsert = replace.InForm(commit.Emits[j].Upsert)
		}
	}
}

// redactSteps replaces the secrets in the bytes of steps, and spells them.
func redactSteps(steps []Step, replace *recording.Placeholders) {
	var requests, answers []string
	for _, s := range steps {
		requests, answers = append(requests, string(s.request)), append(answers, string(s.answer))
	}
	requests, answers = replaceAcross(requests, replace.Everywhere), replaceAcross(answers, replace.In)
	for i := range steps {
		steps[i].request, steps[i].answer = []byte(requests[i]), []byte(answers[i])
		steps[i].spell()
	}
}

// replaceAcross replaces in pieces as in one text, because a secret may lie in two of them.
// It cuts the result at the same places, although a placeholder may have another length
// than what it replaces. A cut within a secret moves to the start of the placeholder.
func replaceAcross(pieces []string, replace func(string) string) (cut []string) {
	text := strings.Join(pieces, "")
	all := replace(text)
	read, from, aligned := 0, 0, true
	for _, piece := range pieces {
		read += len(piece)
		to := from
		if alone := replace(piece); aligned && strings.HasPrefix(all[from:], alone) {
			to += len(alone)
		} else if piece != "" { // this is slow, but rare
			head := replace(text[:read])
			for to < min(len(head), len(all)) && head[to] == all[to] {
				to++
			}
			aligned = to == len(head)
		}
		if read == len(text) {
			to = len(all)
		}
		cut, from = append(cut, all[from:to]), to
	}
	return cut
}

func joined(steps []Step) (requests, answers string) {
	var asked, told []byte
	for _, s := range steps {
		asked, told = append(asked, s.request...), append(told, s.answer...)
	}
	return string(asked), string(told)
}

// secrets adds the secrets of the configuration and of the answers to those sent.
func (f *Fixture) secrets(sent []string) []string {
	all := slices.Concat(sent, recording.SecretsOfConfig(f.Config), slices.Collect(maps.Values(f.Secrets)))
	for key, text := range f.Values {
		if all = append(all, secretsIn(text)...); outbound.IsSecretName(key) {
			all = append(all, text)
		}
	}
	for _, s := range f.Sockets {
		requests, answers := joined(s.Dialogue)
		all = slices.Concat(all, secretsIn(requests), secretsIn(answers))
	}
	for _, e := range f.Exchanges {
		_, chunks := joined(e.Chunks)
		all = append(all, secretsIn(e.Answer+chunks)...)
		for name, value := range e.AnswerHeaders {
			all = append(all, outbound.SecretsOfHeader(http.Header{name: {value}})...)
		}
	}
	return all
}

var jsonField = regexp.MustCompile(`"([\w.-]+)"\s*:\s*"((?:[^"\\]|\\.)+)`)

// secretsIn also finds the secrets in JSON that is damaged, or lies within other bytes.
func secretsIn(text string) []string {
	list := outbound.SecretsOfBody(text)
	for _, field := range jsonField.FindAllStringSubmatch(text, -1) {
		if !outbound.IsSecretName(field[1]) {
			continue
		}
		var secret string
		if json.Unmarshal([]byte(`"`+field[2]+`"`), &secret) != nil || !slices.Contains(outbound.Spellings(secret), field[2]) {
			secret = field[2]
		}
		list = append(list, secret)
	}
	return list
}
