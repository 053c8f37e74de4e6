package nacosclient

import (
	_ "embed"
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

//go:embed testdata/spring/Shop.java
var shop string

// StartSpring runs a Spring Boot application with an empty disk until the test ends. It returns the
// application's property pool and the ports of the service stock, as in "pool=8 [80]".
func StartSpring(t testing.TB, properties string) (has string) {
	t.Helper()
	jars, home := filepath.Join(testkit.Installed(t, "spring"), "*"), t.TempDir()
	source := filepath.Join(home, "Shop.java")
	testkit.WriteFile(t, source, shop)
	testkit.WriteFile(t, filepath.Join(home, "application.properties"), properties)
	if out, err := exec.Command("javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", jars, source).CombinedOutput(); err != nil {
		t.Fatalf("javac: %v: %s", err, out)
	}
	p := testkit.Start(t, "java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Duser.home="+home,
		"-Dcom.alibaba.nacos.client.local.ip=127.0.0.1", "-cp", home+string(filepath.ListSeparator)+jars, "Shop",
		"--server.address=127.0.0.1", "--server.port=0", "--spring.cloud.nacos.discovery.ip=127.0.0.1", "--spring.cloud.inetutils.ignored-interfaces=.*")
	for _, mark := range []string{"Starting Shop", "Tomcat started", "shop has: "} { // each step may take long on a busy machine
		p.Await("Spring Boot prints "+mark, func() error {
			_, rest, _ := strings.Cut(p.Output(), mark)
			var whole bool
			if has, _, whole = strings.Cut(rest, "\n"); !whole {
				return errors.New("it has not")
			}
			return nil
		})
	}
	return has
}
