package handler

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestAHeaderThatIsSetToTheClientsValueIsAnEdit(t *testing.T) {
	shown := http.Header{"Team": {strings.Clone("red")}, "Other": {"a"}}
	header := shown.Clone()
	header.Set("Team", "red")
	if got := fmt.Sprint(edits(shown, header)); got != "map[Team:[red]]" {
		t.Error(got)
	}
}
