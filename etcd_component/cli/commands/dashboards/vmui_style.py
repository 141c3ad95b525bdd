"""Patches to vmui's files for what its dashboards cannot configure: colours and axes.

The files are pinned by their checksum (`download.py`), so the texts to replace are known to occur
in them.
"""

from etcd_component.monitoring.dashboards.vmui import COLOUR_LABEL

_PALETTE = '["#1f6fd0","#a555d6","#17b0c8","#7a7f8a","#9a7250","#7fb2f0","#5b4bd6","#d890d0"]'
"""Neutral colours for series that name none. vmui's own palette begins with red, blue and green."""
_WHOLE_STEPS = "[...Array(15).keys()].flatMap(e=>[1,2,5].map(n=>n*10**e))"
_ALL_STEPS = "[...Array(24).keys()].flatMap(e=>[1,2,5].map(n=>Number(`${n}e${e-9}`)))"
_IS_WHOLE = "plot.data.slice(1).every(line=>line.every(y=>y==null||Number.isInteger(y)))"

REPLACEMENTS = {
    "index.html": {
        # Hide the legend's header: the title says what a panel shows, and its info icon has the
        # expression.
        "</head>": (
            "<style>.vm-predefined-panel .vm-legend .vm-accordion-header { display: none }</style>"
            "<style>.vm-predefined-panel-body { min-height: 240px !important }</style></head>"
        ),
    },
    "assets/index-DzehQsnZ.js": {
        # Use the colour in a series' label if it has one, and otherwise a colour of `_PALETTE`.
        "stroke:dd({metricInfo:l,label:d,isAnomalyUI:r,colorState:o})": (
            f"stroke:s.metric.{COLOUR_LABEL}||(all=>all[c%all.length])({_PALETTE})"
        ),
        # Draw thicker lines, so that their colours can be told apart.
        "r?1:o?0:1.4": "r?1:o?0:2",
        # Make the y-axis include 0, and reach 1 if all values are 0.
        "o.limits.range[r]:Ar(n,a)": "o.limits.range[r]:Ar(Math.min(n,0),n||a?Math.max(a,0):1)",
        # If all values are whole numbers, put the axis ticks on whole numbers only.
        "values:(s,c)=>qc(s,c,n)": (
            f"values:(s,c)=>qc(s,c,n),incrs:plot=>{_IS_WHOLE}?{_WHOLE_STEPS}:{_ALL_STEPS}"
        ),
        # Reduce the height of the graphs, so that a row of panels fits on a screen.
        "innerHeight*.5:500,spanGaps:v": "innerHeight*.5:240,spanGaps:v",
    },
}
"""The texts to replace and their replacements, by file."""
