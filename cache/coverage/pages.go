package coverage

import (
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/internal/model/traffic"
)

// Most reads of a web site are for styles, scripts and images, which are of no use without their page. So
// the forecast of a site leads with its page views.

func isView(r *traffic.Request) bool { return r.Page && !r.Detail().Probe }

// lastView returns the index of the last page view, or -1. It counts even if it lies before the span,
// which the files of that one page may fill.
func lastView(reads []traffic.Read) int {
	for i := len(reads) - 1; i >= 0; i-- {
		if isView(&reads[i].Request) {
			return i
		}
	}
	return -1
}

func splitViews(all []*demand) (views, others []*demand) {
	for _, d := range all {
		if isView(&d.newest) {
			views = append(views, d)
		} else {
			others = append(others, d)
		}
	}
	return views, others
}

// thinApart is [thin], but keeps the weight of page views among page views, however few they are.
func thinApart(all []*demand, n int) []*demand {
	views, others := splitViews(all)
	views = thin(views, max(n/2, n-len(others)))
	return slices.Concat(views, thin(others, n-len(views)))
}

func lostViewsOf(d *demand) float64 {
	if isView(&d.newest) {
		return unansweredOf(d)
	}
	return 0
}

// figureOfViews returns the figure of a site. ofAll is that of all its reads.
func figureOfViews(views []*demand, ofAll figure) figure {
	f := figure{of: "the page views", answered: slices.DeleteFunc(slices.Clone(views), (*demand).fails)}
	count := sum(views, readsOf)
	f.percent, f.basis = Percent(sum(f.answered, readsOf), count), fmt.Sprintf("%d page views", count)
	if count == 1 {
		f.basis = "1 page view"
	}
	f.more = fmt.Sprintf(" Together with files and data, it answers %d %% of %s.", ofAll.percent, ofAll.of) + ofAll.more
	return f
}
