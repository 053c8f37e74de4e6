package node

import (
	"testing"
)

func TestTheForecastFindsTheCopyThatAnotherBrowserHasFetched(t *testing.T) {
	t.Parallel()
	for _, vary := range []string{"Accept-Encoding", "Accept-Language"} {
		origin := responds("one", "Content-Type", "text/html", "Cache-Control", "max-age=3600", "Vary", vary)
		address, expect := forecasting(t, `preserve_host: true, forward: ["*"]`, origin)
		exchange(address, "GET /a", "Accept", "text/html,image/avif,*/*;q=0.8", "Accept-Language", "de")
		for range enoughReads {
			exchange(address, "GET /a", "Accept", "text/html,*/*;q=0.8", "Accept-Language", "de")
		}
		expect("answer 100 % of the reads")
	}
}
