package initcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/node"
	"github.com/edgecache/edgecache/node/config"
)

var (
	// lackOfMachine matches a mistake that the node's own host may not have: a file or a variable is missing here.
	// The configuration reports its mistakes only as text.
	lackOfMachine = regexp.MustCompile(`no such file|cannot find the|not found in \S*PATH|permission denied|the environment|kubeconfig: |shared_file: `)
	// besideMistakes matches the other lines of such a report: the counts, and the excerpts of the file.
	besideMistakes = regexp.MustCompile(`^(\s|…|configuration: \d+ mistakes?$)`)
)

// checkFolders does what `edgecache check` will do with new folders in dir. What only their hosts can tell is a warning.
func checkFolders(g *cli.Globals, dir string, folders []setup.Folder) (warnings []string, _ error) {
	// Such a variable configures a node of this machine, and would hide what the file says.
	environ := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "EDGECACHE_") })
	for i, folder := range folders {
		source := config.Source{File: filepath.Join(dir, folder.Name, setup.ConfigFile), Environ: environ}
		cfg, said, err := source.Load()
		unfilled := slices.DeleteFunc(said, func(w string) bool { return !lackOfMachine.MatchString(w) })
		if err == nil && i == 0 && len(unfilled) == 0 { // all folders have the same plugins, which take long to compile
			err = node.Check(cfg, g.TrialOptions(source))
		}
		var wrong []string
		open := slices.Clone(unfilled)
		for _, mistake := range mistakesIn(err, source.File) {
			if lackOfMachine.MatchString(mistake) || followsFrom(mistake, unfilled) {
				open = append(open, mistake)
			} else {
				wrong = append(wrong, mistake)
			}
		}
		if len(wrong) > 0 {
			return nil, fmt.Errorf("%s could not start, so init has written nothing; correct the shared configuration:\n  %s", folder.Name, strings.Join(wrong, "\n  "))
		}
		if len(open) > 0 {
			warnings = []string{"this machine lacks what the nodes need; provide it on each host, and run edgecache check there:\n  " + strings.Join(open, "\n  ")}
		}
	}
	return warnings, nil
}

// mistakesIn returns the mistakes in an error, which may be nil, without their places in a file that the operator never sees.
func mistakesIn(err error, file string) []string {
	if err == nil {
		return nil
	}
	place := regexp.MustCompile(regexp.QuoteMeta(file) + `:\d+:\d+: |` + regexp.QuoteMeta(filepath.Dir(file)+string(filepath.Separator)))
	return slices.DeleteFunc(strings.Split(place.ReplaceAllString(err.Error(), ""), "\n"), besideMistakes.MatchString)
}

// followsFrom reports whether a mistake is in the key of one of the warnings.
func followsFrom(mistake string, warnings []string) bool {
	return slices.ContainsFunc(warnings, func(w string) bool {
		key, _, _ := strings.Cut(w, ": ")
		return strings.HasPrefix(mistake, key)
	})
}
