package term

import (
	"io"
	"strings"
)

// A Table is printed with aligned columns. Empty columns are left out.
type Table struct {
	header []string
	rows   [][]string
}

func NewTable(header ...string) *Table { return &Table{header: header} }

// Row adds a row; it must have as many cells as the header.
func (t *Table) Row(cells ...string) {
	for i := range cells {
		cells[i] = Clean(cells[i])
	}
	t.rows = append(t.rows, cells)
}

// Len returns the number of rows.
func (t *Table) Len() int { return len(t.rows) }

// Print prints the table. If the terminal is too narrow, the last column is
// wrapped, since it has the longest texts.
func (t *Table) Print(w io.Writer) error {
	if len(t.rows) == 0 {
		return nil
	}
	columns, _ := Size(w)
	l := t.fit(columns)
	var b strings.Builder
	for i, row := range append([][]string{t.header}, t.rows...) {
		l.write(&b, row, i == 0)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// A tableLayout says where the cells of a table are printed.
type tableLayout struct {
	header []string
	widths []int // the width of each column; 0: the column is left out
	last   int   // the last column that is not left out
	gap    int
	room   int // the width to which the last column is wrapped; 0: it is not wrapped
	below  int // if the last cell of a row is printed below the row: the width of these lines; 0: it is in the row
}

// leastRoom is the least width of a wrapped column that is easy to read.
const leastRoom = 40

// fit returns the layout for a terminal with this number of columns. 0 means
// that there is no limit.
func (t *Table) fit(columns int) tableLayout {
	l := tableLayout{header: t.header, widths: make([]int, len(t.header)), gap: 2}
	for i := range t.header {
		for _, row := range t.rows {
			l.widths[i] = max(l.widths[i], Width(row[i]))
		}
		if l.widths[i] > 0 {
			l.widths[i], l.last = max(l.widths[i], Width(t.header[i])), i
		}
	}
	longest := l.widths[l.last]
	if columns == 0 || l.before()+longest <= columns {
		return l
	}
	if room := columns - l.before(); room >= leastRoom {
		l.room = room
		return l
	}
	if longest > leastRoom {
		l.below = columns
	}
	if l.below == 0 || l.before() > columns {
		l.gap = 1
	}
	return l
}

// before returns how many columns of the terminal come before the last column
// of the table.
func (l *tableLayout) before() int {
	n := 0
	for _, width := range l.widths[:l.last] {
		if width > 0 {
			n += width + l.gap
		}
	}
	return n
}

func (l *tableLayout) write(b *strings.Builder, row []string, isHeader bool) {
	line := ""
	for i, cell := range row[:l.last] {
		if l.widths[i] > 0 {
			line += cell + strings.Repeat(" ", l.widths[i]-Width(cell)+l.gap)
		}
	}
	last := row[l.last]
	if l.below == 0 {
		lines := Wrap(last, l.room)
		b.WriteString(strings.TrimRight(line+lines[0], " ") + "\n")
		for _, more := range lines[1:] {
			b.WriteString(strings.Repeat(" ", l.before()) + more + "\n")
		}
		return
	}
	b.WriteString(strings.TrimRight(line, " ") + "\n")
	if isHeader || last == "" {
		return
	}
	const indent = "  "
	for i, more := range Wrap(strings.ToLower(l.header[l.last])+": "+last, l.below-2*len(indent)) {
		b.WriteString(strings.Repeat(indent, min(i, 1)+1) + more + "\n")
	}
}
