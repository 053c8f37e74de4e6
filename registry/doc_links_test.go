package registry_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

var (
	// A link has the form of Markdown or of HTML.
	link      = regexp.MustCompile(`\]\(([^)\s]+)\)|(?:src|href)="([^"]+)"`)
	codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	codeText  = regexp.MustCompile("`[^`\n]*`")
	heading   = regexp.MustCompile(`(?m)^#+ (.+)$`)
	// notInAnchor matches what GitHub leaves out of a heading to make its anchor.
	notInAnchor = regexp.MustCompile(`\]\([^)]*\)|[^\pL\pN _-]`)
	// namedPage matches the path of a page from the root, but no part of a URL.
	namedPage = regexp.MustCompile(`(?:^|[^\w./-])(?:\.\./)*(docs/[\w/-]+\.(?:md|yaml)(?:#[\w-]+)?)`)
)

func TestLinksOfAllDocumentsLeadSomewhere(t *testing.T) {
	testkit.WithoutRace(t)
	links := 0
	for name, text := range textFiles(t) {
		if path.Ext(name) != ".md" {
			continue
		}
		prose := codeText.ReplaceAllString(codeBlock.ReplaceAllString(text, ""), "")
		for _, found := range link.FindAllStringSubmatch(prose, -1) {
			target := found[1] + found[2]
			if strings.Contains(target, ":") {
				continue
			}
			if strings.HasPrefix(target, "#") {
				target = path.Base(name) + target
			}
			links++
			if err := resolve(path.Join(path.Dir(name), target)); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if links == 0 {
		t.Error("no document has a link")
	}
}

func TestPagesThatCodeAndMessagesNameExist(t *testing.T) {
	testkit.WithoutRace(t)
	pages := 0
	for name, text := range textFiles(t) {
		if !strings.Contains(text, "docs/") {
			continue
		}
		for _, found := range namedPage.FindAllStringSubmatch(text, -1) {
			pages++
			if err := resolve(found[1]); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if pages == 0 {
		t.Error("no file names a page")
	}
}

// resolve returns an error unless the target exists. The target is a path from
// the root of the repository, and may end in the anchor of a heading.
func resolve(target string) error {
	name, anchor, _ := strings.Cut(target, "#")
	if _, err := os.Stat(path.Join("..", name)); err != nil {
		return fmt.Errorf("%s does not exist", name)
	}
	if anchor == "" {
		return nil
	}
	text, err := os.ReadFile(path.Join("..", name))
	if err != nil {
		return err
	}
	if !slices.Contains(anchors(string(text)), anchor) {
		return fmt.Errorf("%s has no heading for #%s", name, anchor)
	}
	return nil
}

// anchors returns the anchors of a page's headings. GitHub numbers a heading
// from its second use on.
func anchors(page string) (all []string) {
	uses := map[string]int{}
	for _, found := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1) {
		anchor := strings.ReplaceAll(strings.ToLower(notInAnchor.ReplaceAllString(found[1], "")), " ", "-")
		if uses[anchor]++; uses[anchor] > 1 {
			anchor = fmt.Sprintf("%s-%d", anchor, uses[anchor]-1)
		}
		all = append(all, anchor)
	}
	return all
}

// textFiles returns the text files of the repository by their paths. It leaves
// out recorded data, and what is built or installed.
func textFiles(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	root := os.DirFS("..")
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && (slices.Contains([]string{".git", "bin", "data", "dist"}, name) ||
			slices.Contains([]string{"node_modules", "target"}, entry.Name())) {
			return fs.SkipDir
		}
		if !entry.Type().IsRegular() || strings.Contains(name, "testdata/") && path.Ext(name) == ".json" {
			return nil
		}
		text, err := fs.ReadFile(root, name)
		if !bytes.Contains(text, []byte{0}) {
			files[name] = string(text)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
