package plugincmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/mod/modfile"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/base/textfile"
)

func pluginUpdateCommand(std streams, version string) *cobra.Command {
	force := false
	c := &cobra.Command{
		Use:        "update [DIR]",
		SuggestFor: []string{"upgrade"},
		Short:      "Replace a plugin's copy of the kit with that of this program",
		Long: "Update the kit in a plugin's folder, by default the current one, and keep your own files.\n" +
			"Nothing changes if your edits of the kit would be lost, or if the folder's kit is newer.",
		Example: "  edgecache plugin update mine",
		Args:    term.Args(cobra.MaximumNArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error {
			return updateKit(std.out, hereOr(args), version, force)
		},
	}
	c.Flags().BoolVar(&force, "force", false, "also replace the files that you have edited, and save yours as FILE.orig")
	return c
}

// A kitUpdate is what an update does to a plugin's folder. The lists have paths in that folder.
type kitUpdate struct {
	root  *os.Root // keeps a link from leading a write out of the folder
	files kitFiles // of the new kit

	added, replaced, removed []string
	edited                   []string // those of replaced and removed that are not as they were copied
	kept                     []string // edited, and the same in both kits
}

func updateKit(out io.Writer, dir, version string, force bool) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return fmt.Errorf("%w; the folder of a plugin expected", err)
	}
	defer root.Close()
	old, err := readMark(dir)
	if err != nil {
		return err
	}
	if old.isNewer(version) {
		return fmt.Errorf("nothing changed: the kit in %s is from %s, which is newer than this program, %s; update it with a newer program", dir, old.origin(), version)
	}
	u, err := planUpdate(root, &old)
	if err != nil {
		return fmt.Errorf("nothing changed in %s: %w", dir, err)
	}
	if len(u.edited) > 0 && !force {
		return fmt.Errorf("nothing changed: the update would replace or remove these files in %s, which are not as edgecache has copied them:\n  %s\n"+
			"--force goes on, and saves each as FILE.orig", dir, strings.Join(u.edited, "\n  "))
	}
	if maps.Equal(u.files.sums(), old.Files) && len(u.added)+len(u.replaced) == 0 {
		u.printKept(out)
		_, err := fmt.Fprintf(out, "%s: the kit is up to date\n", dir)
		return err
	}
	if err := u.apply(out, markOf(u.files, old.Language, old.Kind, version)); err != nil {
		return fmt.Errorf("%s is only partly updated: %w; mend that, and run the command again", dir, err)
	}
	u.printKept(out)
	next := "build"
	if old.Language == "js" {
		next = "test"
	}
	_, err = fmt.Fprintf(out, "%s: the kit for %s was from %s, and is now from %s; next: edgecache plugin %s %[1]s\n", dir, languages[old.Language].name, old.origin(), version, next)
	return err
}

// planUpdate compares each file of the old and the new kit with what the folder has.
func planUpdate(root *os.Root, old *kitMark) (u *kitUpdate, err error) {
	importPath := ""
	if old.Language == "go" {
		if importPath, err = importPathOf(root.Name()); err != nil {
			return nil, err
		}
	}
	u = &kitUpdate{root: root}
	// The author may have added parts of the kit, which must fit the rest.
	if u.files, err = kitOf(old.Language, old.Kind, importPath, func(name string) bool { return exists(root.Name(), name) }); err != nil {
		return nil, err
	}
	copied := old.copied()
	names := slices.AppendSeq(slices.Collect(maps.Keys(u.files)), maps.Keys(copied))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		text, err := root.ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			if u.files[name] != nil {
				u.added = append(u.added, name)
			}
			continue
		}
		if err != nil {
			return nil, err
		}
		u.judge(name, text, copied[name], old.Files[name])
	}
	return u, nil
}

// judge decides on a file that is there. Without edits, its text has one of the sums in copied.
// marked is its sum in the mark, if there is one.
func (u *kitUpdate) judge(name string, text []byte, copied []string, marked string) {
	next, sum := u.files[name], kitSum(text)
	switch {
	case next == nil:
		u.removed = append(u.removed, name)
	case sum == kitSum(next):
		if !slices.EqualFunc(kitImport.FindAll(text, -1), kitImport.FindAll(next, -1), bytes.Equal) { // the Go module has a new name
			u.replaced = append(u.replaced, name)
		}
		return
	case marked == kitSum(next):
		u.kept = append(u.kept, name)
		return
	default:
		u.replaced = append(u.replaced, name)
	}
	if !slices.Contains(copied, sum) {
		u.edited = append(u.edited, name)
	}
}

// apply writes the mark last, so that an update which breaks off can be run again.
func (u *kitUpdate) apply(out io.Writer, mark []byte) error {
	for _, name := range u.edited {
		saved, err := u.save(name)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "saved     %s, which has your edits\n", saved)
	}
	for _, name := range u.removed {
		if err := u.root.Remove(name); err != nil {
			return err
		}
		for dir := path.Dir(name); dir != "." && u.root.Remove(dir) == nil; { // a folder goes only if it is empty
			dir = path.Dir(dir)
		}
		fmt.Fprintln(out, "removed  ", name)
	}
	for _, name := range u.replaced {
		if err := u.write(name, u.files[name]); err != nil {
			return err
		}
		fmt.Fprintln(out, "replaced ", name)
	}
	for _, name := range u.added {
		if err := u.write(name, u.files[name]); err != nil {
			return err
		}
		fmt.Fprintln(out, "added    ", name)
	}
	return u.write(markFile, mark)
}

// save copies a file to the first of NAME.orig, NAME.orig2 and so on that is free.
func (u *kitUpdate) save(name string) (saved string, err error) {
	text, err := u.root.ReadFile(name)
	if err != nil {
		return "", err
	}
	saved = name + ".orig"
	for n := 2; exists(u.root.Name(), saved); n++ {
		saved = fmt.Sprintf("%s.orig%d", name, n)
	}
	return saved, u.root.WriteFile(saved, text, 0o644)
}

func (u *kitUpdate) write(name string, text []byte) error {
	if err := u.root.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	return u.root.WriteFile(name, text, 0o644)
}

func (u *kitUpdate) printKept(out io.Writer) {
	for _, name := range u.kept {
		fmt.Fprintf(out, "kept      %s with your edits, since the new kit does not change it\n", name)
	}
}

// importPathOf returns the import path of the Go package in a folder. The author may have renamed
// the module, or moved the plugin into a larger one.
func importPathOf(dir string) (string, error) {
	file := above(dir, "go.mod")
	if file == "" {
		return "", errors.New("a go.mod expected there or above, whose module the kit's imports begin with")
	}
	text, err := textfile.Read(file)
	if err != nil {
		return "", err
	}
	module := modfile.ModulePath(text)
	if module == "" {
		return "", fmt.Errorf("%s: a line `module NAME` expected", file)
	}
	if dir, err = filepath.Abs(dir); err == nil {
		dir, err = filepath.Rel(filepath.Dir(file), dir)
	}
	return path.Join(module, filepath.ToSlash(dir)), err
}
