package main

import (
	"bytes"
	"fmt"
	"html"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/e2e/incident"
)

// charted are the incidents in the chart.
var charted = []string{
	"Region responds 500",
	"Region hangs",
	"Region responds 500, both 70 % full, clients retry",
	"Surge of 10 s in all regions, clients retry",
}

const (
	legendHeight, columns   = 56, 2
	panelWidth, panelHeight = 440, 200
	plotWidth, plotHeight   = 330, 130
	labelHeight             = 13
)

// pen is the appearance of a side.
type pen struct{ label, color, dashes string }

var pens = map[string]pen{
	hanseSide: {label: "Hanse, default settings", color: "#0b62c4", dashes: "none"},
	offSide:   {label: "Hanse with shift: false", color: "#666", dashes: "2 3"},
	bareSide:  {label: "Envoy with outlier detection", color: "#c2570c", dashes: "6 3"},
}

// canvas is an SVG document.
type canvas struct{ bytes.Buffer }

func (c *canvas) add(format string, args ...any) { fmt.Fprintf(c, format+"\n", args...) }

func (c *canvas) line(p pen, points string) {
	c.add(`<polyline points=%q fill="none" stroke=%q stroke-width="2" stroke-dasharray=%q/>`, points, p.color, p.dashes)
}

// draw returns an SVG with the cumulative failed requests of all clients, in one panel for each charted incident.
func draw(trials []*trial) []byte {
	trials = slices.DeleteFunc(slices.Clone(trials), func(t *trial) bool { return !slices.Contains(charted, t.Name) })
	rows := (len(trials) + columns - 1) / columns
	var c canvas
	c.add(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="12">`,
		columns*panelWidth, legendHeight+rows*panelHeight)
	c.add(`<rect width="100%%" height="100%%" fill="#fff"/>`)
	c.add(`<text x="10" y="20" font-size="14">Failed requests so far, during a fault (shaded) and after it</text>`)
	for i, name := range allSides {
		x := 10 + 220*i
		c.line(pens[name], fmt.Sprintf("%d,40 %d,40", x, x+24))
		c.add(`<text x="%d" y="44" fill=%q>%s</text>`, x+30, pens[name].color, pens[name].label)
	}
	for i, t := range trials {
		c.add(`<g transform="translate(%d %d)">`, 50+i%columns*panelWidth, legendHeight+36+i/columns*panelHeight)
		c.panel(t)
		c.add("</g>")
	}
	c.add("</svg>")
	return c.Bytes()
}

func (c *canvas) panel(t *trial) {
	end := t.Lasts + incident.Aftermath
	top := 0
	var sides []*side
	for _, name := range allSides {
		if s := t.sides[name]; s != nil {
			sides = append(sides, s)
			top = max(top, (s.scores.FailedSince(0)/100+1)*100)
		}
	}
	x := func(at time.Duration) float64 { return plotWidth * float64(at) / float64(end) }
	y := func(failed int) float64 { return plotHeight * (1 - float64(failed)/float64(top)) }
	c.add(`<text y="-14" font-weight="bold">%s</text>`, html.EscapeString(t.Name))
	c.add(`<rect width="%.0f" height="%d" fill="#f6eeee"/>`, x(t.Lasts), plotHeight)
	for failed := 0; failed <= top; failed += top / 2 {
		c.add(`<path d="M0 %.0fH%d" stroke="#ddd"/>`, y(failed), plotWidth)
		c.add(`<text x="-6" y="%.0f" text-anchor="end">%d</text>`, y(failed)+4, failed)
	}
	for at := time.Duration(0); at <= end; at += 30 * time.Second {
		c.add(`<text x="%.0f" y="%d" text-anchor="middle">%.0f s</text>`, x(at), plotHeight+18, at.Seconds())
	}
	// Totals are labelled from the bottom up, so that none covers another.
	slices.SortStableFunc(sides, func(a, b *side) int { return a.scores.FailedSince(0) - b.scores.FailedSince(0) })
	labelAt := y(0) + labelHeight
	for _, s := range sides {
		total := s.scores.FailedSince(0)
		var points []string
		for at := time.Duration(0); at <= end; at += time.Second {
			points = append(points, fmt.Sprintf("%.1f,%.1f", x(at), y(total-s.scores.FailedSince(at))))
		}
		c.line(pens[s.kind], strings.Join(points, " "))
		labelAt = min(y(total), labelAt-labelHeight)
		c.add(`<text x="%d" y="%.0f" fill=%q>%d</text>`, plotWidth+6, labelAt+4, pens[s.kind].color, total)
	}
}
