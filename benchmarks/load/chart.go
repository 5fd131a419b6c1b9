package main

import (
	"bytes"
	_ "embed"
	"slices"
	"text/template"
)

//go:embed chart.svg.tmpl
var chartTemplate string

// charted are the measures that the chart shows, in groups of those for which the same direction is better. The rest
// stands in the table.
var charted = []chartGroup{
	{Title: "Throughput", Better: "more is better", figures: []chartFigure{
		{"produce 1 KiB", "produce 1 KiB records"},
		{"3 nodes: produce 1 KiB", "the same, 3 nodes and replicas"},
		{"consume 1 KiB from memory", "consume them from memory"},
	}},
	{Title: "How long clients wait", Better: "less is better", figures: []chartFigure{
		{"3 nodes: ack p99 through a client without linger", "acknowledgement p99, 3 nodes"},
		{"3 nodes: kill, longest gap where it led", "kill -9 of 1 of 3 nodes"},
		{"3 nodes: power, longest gap where it led", "loss of power on all 3 nodes"},
		{"restart with 5,000 partitions", "restart with 5,000 partitions"},
	}},
	{Title: "What it costs", Better: "less is better", figures: []chartFigure{
		{"CPU in", "CPU to produce 1 GB"},
		{"CPU out", "CPU to consume 1 GB"},
		{"memory under load", "memory under load"},
	}},
}

// A chartFigure is a measure, and what the chart calls it.
type chartFigure struct{ measure, label string }

// A chartGroup is drawn below its title.
type chartGroup struct {
	Title, Better string
	Y             int // of its title's base line, in the chart's units
	Rows          []chartRow
	figures       []chartFigure
}

// A chartRow is one figure, with a bar for each system that was measured. The longest bar has the same length in
// each row.
type chartRow struct {
	Y     int
	Label string
	Bars  []chartBar
}

type chartBar struct {
	Y, Width int
	System   int // its place in systemNames
	Value    string
}

// The chart's measures, in its own units.
const (
	chartTop    = 72 // below the title and the legend
	titleHeight = 36
	barHeight   = 13
	rowGap      = 10
	barMost     = 440
)

// chart returns the medians of the figures that matter most, as an SVG that is readable on light and on dark pages.
func (r *results) chart() ([]byte, error) {
	y := chartTop
	var groups []chartGroup
	for _, g := range charted {
		g.Y = y + titleHeight/2
		next := y + titleHeight
		for _, f := range g.figures {
			i := slices.IndexFunc(r.Measures, func(m *measure) bool { return m.Name == f.measure })
			if i < 0 {
				continue // nobody has measured it yet
			}
			row := r.Measures[i].row(next, f.label)
			next += len(row.Bars)*barHeight + rowGap
			g.Rows = append(g.Rows, row)
		}
		if len(g.Rows) > 0 {
			groups, y = append(groups, g), next
		}
	}
	var out bytes.Buffer
	t, err := template.New(chartFile).Parse(chartTemplate)
	if err != nil {
		return nil, err
	}
	err = t.Execute(&out, struct {
		Height int
		Groups []chartGroup
	}{y + rowGap, groups})
	return out.Bytes(), err
}

// row lays out the bars of a measure. What never came has the longest one.
func (m *measure) row(y int, label string) chartRow {
	medians, most := make([]float64, len(systemNames)), 0.0
	for i, s := range systemNames {
		if _, medians[i], _ = spread(m.all(s)); medians[i] != never {
			most = max(most, medians[i])
		}
	}
	row := chartRow{Y: y, Label: label}
	for i, s := range systemNames {
		if len(m.all(s)) == 0 {
			continue
		}
		bar := chartBar{Y: y + len(row.Bars)*barHeight, System: i, Value: shown(medians[i]), Width: barMost}
		if medians[i] != never {
			bar.Value += " " + m.Unit
			bar.Width = max(1, int(medians[i]/most*barMost))
		}
		row.Bars = append(row.Bars, bar)
	}
	return row
}
