package node

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Flags returns what a command needs to reach the node that has this
// configuration and this admin address, for advice that can be pasted into a
// shell on its machine. Each flag follows a space.
func (s Source) Flags(admin string) (flags string) {
	if path, err := filepath.Abs(s.File); s.File != "" && err == nil {
		flags = " --config " + forShell(path)
	}
	moves := func(setting string) bool {
		return strings.HasPrefix(setting, "admin.listen=") || strings.HasPrefix(setting, variable("admin.listen")+"=")
	}
	if admin != "" && slices.ContainsFunc(slices.Concat(s.Sets, s.Environ), moves) {
		flags += " --address " + forShell(anyHost.ReplaceAllString(admin, "127.0.0.1:"))
	}
	return flags
}

var (
	anyHost   = regexp.MustCompile(`^(\[::\]|0\.0\.0\.0)?:`)
	plainWord = regexp.MustCompile(`^[\w./:@%+=,-]+$`)
)

func forShell(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
