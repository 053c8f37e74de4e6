package setup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/registry"
)

// nextSuffix ends the name of the file that has the successor of a token during a rotation.
const nextSuffix = ".next"

// MemberConfigs returns the configuration files of the members in dir.
func MemberConfigs(dir string) []string {
	return slices.DeleteFunc(filesIn(dir, "*/"+ConfigFile), func(config string) bool {
		_, err := os.Stat(filepath.Join(filepath.Dir(config), membersCAFile))
		return err != nil
	})
}

// ParentConfigs returns the configuration files of the parents of a node's site, or for "" of all sites.
func ParentConfigs(dir, node string) []string {
	site := parentsOfSite(dir, node)
	return slices.DeleteFunc(filesIn(dir, "*/"+ConfigFile), func(config string) bool {
		name := filepath.Base(filepath.Dir(config))
		_, err := os.Stat(filepath.Join(dir, siteFolder(name)))
		return err != nil || node != "" && !slices.Contains(site, name)
	})
}

// FollowToken makes the folders in dir follow a step for a token, and returns the files that it
// has written. configs are those of the nodes that have taken the step. It knows the token by its
// hashes, so it leaves other clusters and sites alone.
//
// A configuration has one hash for a token. So the folders keep the old secret, and fit each
// other, until the rotation ends. Meanwhile the successor is in a file of its own.
func FollowToken(dir string, r registry.TokenReport, configs []string) (changed []string, err error) {
	if len(r.Former) == 0 {
		return nil, nil
	}
	staysWithMembers := slices.ContainsFunc(MemberConfigs(dir), func(config string) bool {
		return !slices.Contains(configs, config) && hasHash(config, r.Former...)
	})
	if !staysWithMembers {
		changed, err = followSecret(dir, r)
	}
	if err != nil || r.State == registry.TokenRotating {
		return changed, err
	}
	var hashes []string
	for _, hash := range r.Former {
		hashes = append(hashes, regexp.QuoteMeta(hash))
	}
	old, next := "(?i:"+strings.Join(hashes, "|")+")", r.SHA256
	if r.State == registry.TokenRevoked { // only an entry on one line, as init writes it
		old, next = `(?m)^ *- \{[^{}\n]*`+old+`[^{}\n]*\}.*\n`, ""
	}
	pattern, err := regexp.Compile(old)
	if err != nil {
		return changed, err
	}
	configs, err = rewrite(configs, func(text []byte) []byte { return pattern.ReplaceAllLiteral(text, []byte(next)) })
	return append(changed, configs...), err
}

func followSecret(dir string, r registry.TokenReport) (changed []string, err error) {
	old := filesWith(dir, "*.token", r.Former...)
	if file := FileWith(dir, r.SHA256); r.Token == "" && file != "" {
		r.Token, _ = textfile.ReadSecret(file) // FileWith has read it
	}
	switch {
	case r.State == registry.TokenRevoked || len(old) == 0:
	case r.Token == "":
		return nil, fmt.Errorf("%s has an older token %s, and the members have forgotten the secret of the present one; rotate it again from here", dir, r.Name)
	case r.State == registry.TokenRotating:
		return []string{old[0] + nextSuffix}, durable.WriteFile(old[0]+nextSuffix, []byte(r.Token+"\n"))
	default:
		changed, err = rewrite(old, func([]byte) []byte { return []byte(r.Token + "\n") })
	}
	if err != nil || r.State == registry.TokenRotating {
		return changed, err
	}
	for _, file := range filesWith(dir, "*.token"+nextSuffix, append([]string{r.SHA256}, r.Former...)...) {
		err = errors.Join(err, os.Remove(file))
	}
	return changed, err
}

// FileWith returns a file in the folders that has the token with this hash, or "".
func FileWith(dir, hash string) string {
	return append(filesWith(dir, "*.token*", hash), "")[0]
}

// filesWith returns the files of a name that have a token with one of the hashes, the operator's first.
func filesWith(dir, name string, hashes ...string) (found []string) {
	for _, file := range filesIn(dir, OperatorFolder+"/"+name, OperatorFolder+"/*/"+name, "*/"+name) {
		if secret, err := textfile.ReadSecret(file); err == nil && slices.Contains(hashes, Hash(secret)) && !slices.Contains(found, file) {
			found = append(found, file)
		}
	}
	return found
}

func hasHash(config string, hashes ...string) bool {
	text, _ := os.ReadFile(config) // it has none, then
	lower := strings.ToLower(string(text))
	return slices.ContainsFunc(hashes, func(hash string) bool { return strings.Contains(lower, hash) })
}

// DeadLeafTokens returns the files in dir with a token for leaves that no configuration there has.
func DeadLeafTokens(dir string) []string {
	configs := filesIn(dir, "*/"+ConfigFile)
	return slices.DeleteFunc(filesIn(dir, "*/"+leafToken, OperatorFolder+"/*/"+leafToken), func(file string) bool {
		secret, _ := textfile.ReadSecret(file) // no configuration has the hash of nothing
		return slices.ContainsFunc(configs, func(config string) bool { return hasHash(config, Hash(secret)) })
	})
}

// NewLeafToken says how the files get a token in place of one that is revoked.
func NewLeafToken(files string) string {
	return "run `edgecache token new leaf --save new.token`, add the entry to http.tokens of the leaves' parents and of their folders, reload them, and copy new.token over " + files
}
