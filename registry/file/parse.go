package file

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/targets"
)

var errEmpty = errors.New("the file is empty; write services: [] if no services are meant")

// A parsed is the content of one file: either records in edgecache's own form,
// or target groups.
type parsed struct {
	records    []*registry.Record
	unread     []registry.Unread // services of which nothing can be read
	groups     []targets.Group
	dataErrors []registry.DataError // data errors that belong to no single service
}

// parse reads the text of one file. It returns an error only if the whole file
// cannot be read.
func parse(text []byte, format string) (p parsed, err error) {
	data := bytes.TrimSpace(text)
	if len(data) == 0 {
		return p, errEmpty
	}
	if format == FormatAuto {
		if p, is, err := parseServers(text); is {
			return p, err
		}
	}
	locate := func(err error) error { return err }
	if !json.Valid(data) { // JSON is not converted, so that documents keep their bytes
		if jsonStart.Match(data) {
			// YAML in flow style begins like JSON. But the text is more likely
			// JSON with a mistake, so report an error in terms of JSON.
			_, err := registry.ParseRecords(textfile.LineFeeds(text))
			return p, err
		}
		doc, err := strictyaml.Parse(text, maxBytes)
		if err != nil {
			return p, fmt.Errorf("YAML: %w", err)
		}
		if doc.Empty() {
			return p, errEmpty
		}
		if data, err = doc.JSON(maxBytes); err != nil {
			return p, err
		}
		locate = doc.Locate
	}
	if format == FormatAuto {
		format = detect(data)
	}
	if format == FormatPrometheus {
		p.groups, p.dataErrors, err = targets.Read(data)
	} else {
		p.records, p.unread, err = registry.ReadRecords(data)
	}
	if err != nil {
		return p, locate(err)
	}
	p.locate(locate)
	return p, nil
}

// locate adds the position in the file to each data error.
func (p *parsed) locate(locate func(error) error) {
	of := func(dataErrors []registry.DataError) {
		for i, f := range dataErrors {
			dataErrors[i] = registry.DataError{Err: locate(errors.New(f.String()))}
		}
	}
	of(p.dataErrors)
	for i := range p.groups {
		of(p.groups[i].DataErrors)
	}
	for _, rec := range p.records {
		of(rec.DataErrors)
	}
	for i, u := range p.unread {
		p.unread[i].DataError = registry.DataError{Err: locate(errors.New(u.String()))}
	}
}

// jsonStart matches a text whose first key or element is in double quotes, as
// JSON requires. Comments that JSON does not allow may come before that.
var jsonStart = regexp.MustCompile(`^(?:` + comment + `|\s)*[{\[](?:` + comment + `|[{\[\s])*"`)

const comment = `//[^\r\n]*[\r\n]|/\*(?s:.*?)\*/`

// detect returns the format of a JSON file, judged by its first element.
func detect(data []byte) string {
	d := json.NewDecoder(bytes.NewReader(data))
	for depth := 0; depth < 2; depth++ { // [ {
		if t, err := d.Token(); err != nil || t != json.Delim("[{"[depth]) {
			return FormatNative
		}
	}
	for d.More() {
		t, err := d.Token()
		if err != nil {
			return FormatNative
		}
		if t == "targets" || t == "labels" {
			return FormatPrometheus
		}
		var skip json.RawMessage
		if d.Decode(&skip) != nil {
			return FormatNative
		}
	}
	return FormatNative
}
