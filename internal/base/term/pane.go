package term

import (
	"bytes"
	"strings"
)

// A Pane is a buffer with the size of a terminal, or of a part of one. 0 means
// any size.
type Pane struct {
	bytes.Buffer
	Columns, Rows int
}

func (p *Pane) Size() (columns, rows int) { return p.Columns, p.Rows }

// Visible returns the text that fits on the terminal. It leaves out the last
// row, where the cursor is.
func (p *Pane) Visible() string {
	lines := strings.SplitAfter(p.String(), "\n")
	if p.Rows > 0 {
		lines = lines[:min(len(lines), p.Rows-1)]
	}
	if p.Columns > 0 {
		for i, line := range lines {
			if text := strings.TrimSuffix(line, "\n"); Width(text) > p.Columns {
				lines[i] = CutWidth(text, p.Columns) + "\n"
			}
		}
	}
	return strings.Join(lines, "")
}
