package toolsearch

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// An Entry is what an answer tells of a tool or a skill.
type Entry struct {
	Name        string // of a tool; the id of a skill
	Title       string // of a tool; the name of a skill
	Description string
	Tags        []string
}

// The fields of an entry, which have weights of their own.
const (
	fieldName        = iota // and the title
	fieldDescription        // and the tags of a skill
	fieldDetails            // the parameters of a tool, the examples of a skill
	fieldOwner              // the server or the agent
	fields
)

// A Draft is an entry with the texts by which it is found.
type Draft struct {
	Entry
	texts [fields]string
}

// A Reader returns the entries in the document of a server or an agent. withheld says
// that there may be others. What a Reader does not understand, it leaves out.
type Reader func(name string, document []byte) (drafts []Draft, withheld bool)

const (
	// mostText is how many bytes of a field are indexed. Beyond that, a text is a
	// manual, and no longer says what the tool is for.
	mostText  = 4 << 10
	mostDepth = 4 // of the parameters within parameters
	mostTags  = 32
)

// ReadTools is the [Reader] for records of kind tools.
func ReadTools(name string, document []byte) (drafts []Draft, withheld bool) {
	var d struct {
		Server struct {
			Title, Description, Instructions string
			Private                          bool
		}
		Tools []struct {
			Name, Title, Description string
			Annotations              struct{ Title string }
			InputSchema              schema
		}
	}
	_ = json.Unmarshal(document, &d) // it skips a value of another type, and goes on
	owner := cut(lines(name, d.Server.Title, cmp.Or(d.Server.Description, d.Server.Instructions)), mostDescription)
	for _, t := range d.Tools {
		if t.Name == "" {
			continue
		}
		title := cmp.Or(t.Title, t.Annotations.Title)
		drafts = append(drafts, Draft{
			Entry{Name: t.Name, Title: cut(title, mostDescription), Description: cut(t.Description, mostDescription)},
			[fields]string{lines(t.Name, title), t.Description, lines(t.InputSchema.appendTexts(nil, mostDepth)...), owner},
		})
	}
	return drafts, d.Server.Private
}

// A schema has the parts of a JSON Schema that are written for people.
type schema struct {
	Description string
	Enum        []string
	Properties  map[string]*schema
	Items       *schema
	AnyOf       []*schema
	OneOf       []*schema
	Defs        map[string]*schema `json:"$defs"`
}

func (s *schema) appendTexts(texts []string, depth int) []string {
	if s == nil || depth < 0 {
		return texts
	}
	texts = append(append(texts, s.Description), s.Enum...)
	for _, named := range []map[string]*schema{s.Properties, s.Defs} {
		for _, name := range slices.Sorted(maps.Keys(named)) {
			texts = named[name].appendTexts(append(texts, name), depth-1)
		}
	}
	for _, inner := range slices.Concat(s.AnyOf, s.OneOf, []*schema{s.Items}) {
		texts = inner.appendTexts(texts, depth-1)
	}
	return texts
}

// ReadSkills is the [Reader] for agent cards.
func ReadSkills(name string, document []byte) (drafts []Draft, withheld bool) {
	var card struct {
		Name, Description string
		Skills            []struct {
			ID, Name, Description string
			Tags, Examples        []string
		}
	}
	_ = json.Unmarshal(document, &card) // it skips a value of another type, and goes on
	owner := cut(lines(name, card.Name, card.Description), mostDescription)
	for _, s := range card.Skills {
		if s.ID == "" && s.Name == "" {
			continue
		}
		tags := slices.Clone(s.Tags[:min(len(s.Tags), mostTags)])
		drafts = append(drafts, Draft{
			Entry{Name: s.ID, Title: cut(cmp.Or(s.Name, s.ID), mostDescription), Description: cut(s.Description, mostDescription), Tags: tags},
			[fields]string{lines(s.ID, s.Name), lines(lines(tags...), s.Description), lines(s.Examples...), owner},
		})
	}
	if len(drafts) == 0 {
		drafts = append(drafts, Draft{
			Entry{Title: cut(cmp.Or(card.Name, name), mostDescription), Description: cut(card.Description, mostDescription)},
			[fields]string{fieldName: lines(name, card.Name), fieldDescription: card.Description},
		})
	}
	return drafts, false
}

func lines(texts ...string) string { return strings.Join(texts, "\n") }

// cut returns the whole characters in the first bytes of a text. It keeps no more
// than these in memory.
func cut(text string, bytes int) string {
	if len(text) <= bytes {
		return text
	}
	return strings.Clone(strings.ToValidUTF8(text[:bytes], ""))
}
