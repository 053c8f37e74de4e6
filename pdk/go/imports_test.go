package edgecache

import (
	"os"
	"os/exec"
	"path"
	"strings"
	"testing"
)

// TestKitsNeedTheStandardLibraryOnly checks what the kits import. Authors copy
// the kits into their own modules, so nothing but the standard library is
// there. For the same reason, one kit must not import the other.
func TestKitsNeedTheStandardLibraryOnly(t *testing.T) {
	for _, kit := range []string{".", "./adapter/...", "./handler"} {
		for _, system := range [][]string{{"GOOS=wasip1", "GOARCH=wasm"}, nil} {
			list := exec.Command("go", "list", "-deps", "-f", "{{.ImportPath}} {{.Standard}}", kit)
			list.Env = append(os.Environ(), system...)
			out, err := list.Output()
			if err != nil {
				t.Fatalf("go list: %v", err)
			}
			for line := range strings.Lines(string(out)) {
				imported, standard, _ := strings.Cut(strings.TrimSpace(line), " ")
				own := path.Join("github.com/edgecache/edgecache/pdk/go", strings.TrimSuffix(kit, "..."))
				if standard != "true" && imported != own && (kit == "." || !strings.HasPrefix(imported, own+"/")) {
					t.Errorf("%s depends on %s", kit, imported)
				}
			}
		}
	}
}
