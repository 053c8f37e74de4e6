package project

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// A check may rest on anything that a project says, so the node names all that it does not follow. Cloudflare
// keeps adding keys, which is why the lists here have those that need no word.
var (
	followed = strings.Fields("name main env vars secrets define alias tsconfig jsx_factory jsx_fragment rules keep_names minify " +
		"build route routes compatibility_date compatibility_flags")
	// ofDeploying has the keys that change no answer.
	ofDeploying = strings.Fields("$schema account_id zone_id type usage_model workers_dev preview_urls dev send_metrics keep_vars legacy_env " +
		"observability logpush upload_source_maps placement migrations compliance_region")
)

// ignoredIn returns the value of [Project.Ignored]. keys are those of top that hold in the environment.
func (p *Project) ignoredIn(top, keys map[string]any, environment string, flags []string) (lines []string) {
	say := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if all, _ := top["env"].(map[string]any); environment == "" && len(all) > 0 {
		say("%s has the environments [%s], and the script gets the variables of none, but those of the top level; %s chooses one",
			p.File, strings.Join(slices.Sorted(maps.Keys(all)), ", "), EnvironmentVariable)
	}
	for _, key := range slices.Sorted(maps.Keys(top)) {
		if keys[key] == nil && top[key] != nil && slices.Contains([]string{"vars", "secrets", "define"}, key) {
			say("%s: the environment %s has no %s, and as in Wrangler it does not inherit those of the top level", p.File, environment, key)
		}
	}
	if p.Command != "" {
		say("the node does not run build.command of %s, and takes %s as it is", p.File, p.Entry)
	}
	if others := slices.DeleteFunc(slices.Clone(flags), func(flag string) bool { return slices.Contains(nodeFlags, flag) }); len(others) > 0 {
		say("the node ignores these compatibility_flags of %s: %s", p.File, strings.Join(others, ", "))
	}
	if hasNodeCompat("", flags) {
		say("%s asks for nodejs_compat, of which the script gets process.env, but neither Buffer nor any other part of Node.js", p.File)
	}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(keys)), func(key string) bool {
		isBinding := slices.ContainsFunc(p.Bindings, func(b Binding) bool { return b.Kind == key })
		list, isList := keys[key].([]any)
		return isBinding || isList && len(list) == 0 || slices.Contains(followed, key) || slices.Contains(ofDeploying, key)
	})
	if len(others) > 0 {
		say("the node ignores these keys of %s: %s", p.File, strings.Join(others, ", "))
	}
	for _, name := range p.unreadFiles(environment) {
		say("the node reads %s, and not %s beside it", p.File, name)
	}
	return lines
}

// unreadFiles returns the files from which Wrangler, or the project's author, may take settings.
func (p *Project) unreadFiles(environment string) []string {
	names := []string{".dev.vars", ".dev.vars." + environment, ".env", ".wrangler/deploy/config.json"}
	if at := slices.Index(fileNames, filepath.Base(p.File)); at >= 0 {
		names = append(names, fileNames[at+1:]...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return !isFile(p.path(name)) })
}
