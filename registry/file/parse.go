package file

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/targets"
)

// errEmpty is the error of a file that is blank, or has only null. A script that has failed leaves such a
// file, so it means "no services" only among target groups, where Prometheus takes it for that.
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
func parse(text []byte, path, format string) (p parsed, err error) {
	data, onlyJSON := bytes.TrimSpace(text), strings.EqualFold(filepath.Ext(path), ".json")
	if null := string(data) == "null"; null || len(data) == 0 {
		if format == FormatPrometheus && (null || !onlyJSON) {
			return p, nil
		}
		return p, errEmpty
	}
	if format == FormatAuto {
		if p, is, err := parseServers(text, onlyJSON); is {
			return p, err
		}
	}
	if json.Valid(data) { // JSON is not converted, so that documents keep their bytes
		return parseJSON(data, format, func(err error) error { return err })
	}
	// YAML in flow style begins like JSON. If it cannot be read, it is more likely JSON with
	// a mistake, so the error is in terms of JSON.
	likeJSON := jsonStart.Match(data)
	if !likeJSON || !onlyJSON {
		if p, err = parseYAML(text, format); err == nil || !likeJSON {
			return p, err
		}
	}
	_, err = registry.ParseRecords(textfile.LineFeeds(text))
	return parsed{}, err
}

// parseYAML reads YAML. A text with only comments has no services.
func parseYAML(text []byte, format string) (parsed, error) {
	doc, err := strictyaml.Parse(text, maxBytes)
	if err != nil {
		return parsed{}, fmt.Errorf("YAML: %w", err)
	}
	if doc.Empty() {
		return parsed{}, nil
	}
	data, err := doc.JSON(maxBytes)
	if err != nil {
		return parsed{}, err
	}
	return parseJSON(data, format, doc.Locate)
}

// parseJSON reads valid JSON. locate adds the position in the file to an error.
func parseJSON(data []byte, format string, locate func(error) error) (p parsed, err error) {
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
