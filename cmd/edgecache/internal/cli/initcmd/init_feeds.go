package initcmd

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/node/config"
)

// groupFeeds writes a group into each shared feed that has none, and returns notes for the operator. The
// default group is the same in all clusters, and two that share it skip each other's messages.
// Later members get the groups of the first ones, because all members must have the same feed.
func (f *initFlags) groupFeeds() (notes []string, err error) {
	text := f.plan.Shared[setup.ConfigFile]
	cfg, err := config.Decode(setup.ConfigFile, text)
	if err != nil || len(cfg.Feeds) == 0 {
		return nil, err
	}
	founders, err := decodeFile(filepath.Join(f.dir, setup.OperatorFolder, setup.SharedFolder, setup.ConfigFile))
	isNew := errors.Is(err, fs.ErrNotExist)
	if err != nil && !isNew {
		return nil, err
	}
	for i := range cfg.Feeds {
		feed := &cfg.Feeds[i]
		if feed.Group() != "" {
			continue
		}
		var group string
		if isNew {
			group = fmt.Sprintf("edgecache-%.40s-%s", feed.Name, strings.ToLower(rand.Text()[:8]))
			notes = append(notes, fmt.Sprintf("feed %s has got the group %s, which no other cluster has", feed.Name, group))
		} else if j := slices.IndexFunc(founders.Feeds, func(o config.Feed) bool { return o.Name == feed.Name }); j >= 0 {
			group = founders.Feeds[j].Group()
		}
		if group == "" {
			continue
		}
		if text, err = withGroup(text, i, group); err != nil {
			return nil, fmt.Errorf("%s: feed %s: add `group: %s`, which init cannot insert there: %w", f.file, feed.Name, group, err)
		}
	}
	f.plan.Shared[setup.ConfigFile] = text
	return notes, nil
}

// withGroup inserts a group into a feed of a configuration, and leaves the rest of the text as it is.
func withGroup(text []byte, feed int, group string) ([]byte, error) {
	file, err := parser.ParseBytes(text, 0)
	if err != nil {
		return nil, err
	}
	node, err := new(yaml.PathBuilder).Root().Child("feeds").Index(uint(feed)).Build().FilterFile(file)
	if err != nil {
		return nil, err
	}
	if anchor, ok := node.(*ast.AnchorNode); ok {
		node = anchor.Value
	}
	entry, ok := node.(*ast.MappingNode)
	if !ok || len(entry.Values) == 0 {
		return nil, errors.New("its keys are elsewhere")
	}
	at := entry.Values[len(entry.Values)-1].Key.GetToken().Position
	separator := "\n" + strings.Repeat(" ", at.Column-1)
	if entry.IsFlowStyle {
		separator = ", "
	}
	lines := strings.Split(string(text), "\n")
	line := []rune(lines[at.Line-1])
	column := min(at.Column-1, len(line))
	lines[at.Line-1] = fmt.Sprintf("%sgroup: %q%s%s", string(line[:column]), group, separator, string(line[column:]))
	text = []byte(strings.Join(lines, "\n"))

	cfg, err := config.Decode(setup.ConfigFile, text)
	if err == nil && cfg.Feeds[feed].Group() != group {
		err = errors.New("the key has no effect")
	}
	return text, err
}
