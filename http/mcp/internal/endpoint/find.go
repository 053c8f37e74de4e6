package endpoint

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/internal/toolsearch"
	"github.com/edgecache/edgecache/registry"
)

const searchProperties = `{
	"query": {"type": "string", "minLength": 1, "maxLength": 16000, "description": "keywords with their synonyms and full forms, as in 'create make folder directory', or a name; only words match, not meanings"},
	"limit": {"type": "integer", "minimum": 1, "maximum": 50, "default": 5}}`

var findToolSpec = spec{
	name: "find_tool", title: "Find a tool", required: "query", properties: searchProperties,
	description: "Finds tools for a task among all known MCP servers, the best first. describe_server then gives a tool's input schema and its server's address.",
}

var findAgentSpec = spec{
	name: "find_agent", title: "Find an agent", required: "query", properties: searchProperties,
	description: "Finds A2A agents whose skills fit a task, the best first, each with its address.",
}

type search struct {
	Query string `json:"query"`
	Limit int    `json:"limit"`
}

func (s search) check() error {
	if strings.TrimSpace(s.Query) == "" {
		return refuse("query is empty; give it keywords or a name")
	}
	return nil
}

// coverage tells of all that was searched, because what has no row may match by now.
type coverage struct {
	freshness
	Unknown  int  `json:"unknown" jsonschema:"how many could not be searched"`
	Complete bool `json:"complete" jsonschema:"false: the node may not know all names yet"`
}

func coverageOf(c toolsearch.Coverage) coverage {
	return coverage{freshness{c.AgeMS, c.Stale}, c.Unknown, c.Complete}
}

// mostNames limits the names in the note of a search, in bytes.
const mostNames = 2 << 10

// noMatch returns the note of a search that has found nothing among these names.
func noMatch(advice string, names []string) string {
	if len(names) == 0 {
		return ""
	}
	shown := fitting(names, mostNames)
	note := fmt.Sprintf("no word matches; %s: %s", advice, strings.Join(shown, ", "))
	if more := len(names) - len(shown); more > 0 {
		note += fmt.Sprintf(", and %d more", more)
	}
	return note
}

type foundTools struct {
	Tools []foundTool `json:"tools"`
	Note  string      `json:"note,omitempty" jsonschema:"if nothing matches: what was searched, and what to try"`
	coverage
}

type foundTool struct {
	Server      string `json:"server"`
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
	freshness
}

func findTool(c face.Call, in search) (foundTools, error) {
	if err := in.check(); err != nil {
		return foundTools{}, err
	}
	found, err := c.SearchTools(in.Query, in.Limit)
	out := foundTools{Tools: []foundTool{}, coverage: coverageOf(found.Coverage)}
	out.Note = noMatch("try synonyms, or call describe_server for one of these servers", found.Unmatched)
	for _, t := range found.Tools {
		out.Tools = append(out.Tools, foundTool{t.Server, shorten(t.Name, mostText), shorten(cmp.Or(t.Description, t.Title), mostText), freshness{t.AgeMS, t.Stale}})
	}
	return out, err
}

type foundAgents struct {
	Agents []foundAgent `json:"agents"`
	Note   string       `json:"note,omitempty" jsonschema:"if nothing matches: what was searched, and what to try"`
	coverage
}

type foundAgent struct {
	Name        string  `json:"name"`
	Description string  `json:"description,omitempty"`
	URL         string  `json:"url,omitempty" jsonschema:"where the agent takes requests"`
	Protocol    string  `json:"protocol,omitempty"`
	Skills      []skill `json:"skills,omitempty" jsonschema:"those that fit best"`
	freshness
}

type skill struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
}

const (
	mostSkills = 3    // of one agent in an answer
	skillsRead = 1000 // so that an agent with many fitting skills crowds out no other
)

func findAgent(c face.Call, in search) (foundAgents, error) {
	if err := in.check(); err != nil {
		return foundAgents{}, err
	}
	found, err := c.SearchSkills(in.Query, skillsRead)
	if err != nil {
		return foundAgents{}, err
	}
	keys, skills := byAgent(found.Skills, in.Limit)
	out := foundAgents{Agents: []foundAgent{}, coverage: coverageOf(found.Coverage)}
	out.Note = noMatch("try synonyms, or the name of one of these agents", found.Unmatched)
	for i, f := range c.LookupAll(registry.KindAgent, keys) {
		var card []byte
		if f.Err == nil {
			card, _, f.Err = c.Document(f.Result.Record, registry.OwnDocument)
		}
		if f.Err != nil { // it has changed since the search
			if !absent(f.Err) {
				out.Unknown++
			}
			continue
		}
		agent := agentOf(card)
		agent.Name, agent.Skills = f.Key.Name, skills[i]
		agent.include(&f.Result.Answer)
		out.include(&f.Result.Answer)
		out.Agents = append(out.Agents, agent)
	}
	return out, nil
}

// byAgent returns the first agents of a ranking, and the first skills of each.
func byAgent(ranking []toolsearch.Skill, limit int) (keys []registry.Key, skills [][]skill) {
	for _, s := range ranking {
		key := registry.Key{Registry: s.Registry, Name: s.Agent}
		at := slices.Index(keys, key)
		if at < 0 && len(keys) < limit {
			at, keys, skills = len(keys), append(keys, key), append(skills, nil)
		}
		if at >= 0 && s.ID != "" && len(skills[at]) < mostSkills {
			skills[at] = append(skills[at], skill{shorten(s.ID, mostText), shorten(s.Name, mostText), shorten(s.Description, mostText)})
		}
	}
	return keys, skills
}

// agentOf reads the card itself, and not the record's instances, because a filter may
// have put a gateway's address into it.
func agentOf(document []byte) foundAgent {
	var card struct {
		Description, URL, PreferredTransport string
		SupportedInterfaces                  []struct{ URL, ProtocolBinding string }
	}
	_ = json.Unmarshal(document, &card) // an odd field counts as absent
	a := foundAgent{Description: shorten(card.Description, mostText), URL: card.URL, Protocol: card.PreferredTransport}
	if all := card.SupportedInterfaces; len(all) > 0 {
		a.URL, a.Protocol = all[0].URL, all[0].ProtocolBinding
	}
	return a
}
