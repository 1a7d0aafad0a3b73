"""Draws the ratios of bench/peer.

bench/peer raft crdt | python3 bench/peer_chart.py > docs/images/ipfs-cluster.svg
"""

import json
import math
import sys

LABELS = {
    "accepted": "pins accepted per second",
    "held by Kubo": "pins per second until Kubo holds them",
    "server CPU until pinned": "less server CPU per pin",
    "status listing": "status listing rate",
    "peak memory": "less peak memory",
}
TITLE = "Pinfold relative to ipfs-cluster 1.1.6, with a fake Kubo (log scale; longer is better)"
MODES = {"raft": ("Raft", "#1f6feb"), "crdt": ("CRDT", "#9db8d9")}
WIDTH, LEFT, TOP, ROW, BAR = 760, 270, 62, 46, 16
PIXELS_PER_DECADE = 420
BOTTOM = TOP + ROW * len(LABELS)


def x_of(ratio: float) -> float:
    return round(LEFT + PIXELS_PER_DECADE * math.log10(ratio), 1)


def text(x: float, y: float, words: str, attributes: str = "") -> str:
    return f'<text x="{x:g}" y="{y:g}" {attributes}>{words}</text>'


def line(x: float, top: float, bottom: float, attributes: str) -> str:
    return f'<path d="M{x:g} {top:g}V{bottom:g}" {attributes}/>'


def box(x: float, y: float, width: float, colour: str) -> str:
    return f'<rect x="{x:g}" y="{y:g}" width="{width:g}" height="{BAR}" fill="{colour}"/>'


def main() -> None:
    results = {result["metric"]: result for result in map(json.loads, sys.stdin)}
    parts = [
        '<rect width="100%" height="100%" fill="#fff"/>',
        text(16, 24, TITLE, 'font-weight="bold"'),
    ]
    for i, (name, colour) in enumerate(MODES.values()):
        parts += [box(LEFT + 130 * i, 34, BAR, colour), text(LEFT + 130 * i + 22, 47, f"against {name}")]
    for ratio in (1, 2, 5, 10):
        parts += [
            line(x_of(ratio), TOP - 4, BOTTOM - 4, 'stroke="#d0d7de"'),
            text(x_of(ratio), BOTTOM + 12, f"{ratio}×", 'text-anchor="middle"'),
        ]
    for row, (metric, label) in enumerate(LABELS.items()):
        top = TOP + ROW * row
        parts.append(text(LEFT - 10, top + BAR + 5, label, 'text-anchor="end"'))
        for i, (mode, (_, colour)) in enumerate(MODES.items()):
            result, y = results[f"{metric}, ratio to {mode}"], top + i * (BAR + 2)
            end = x_of(result["value"])
            parts.append(box(min(LEFT, end), y, abs(end - LEFT), colour))
            parts.append(text(max(LEFT, end) + 6, y + 13, f"{result['value']:.1f}×"))
    print(
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{BOTTOM + 24}" '
        'font-family="sans-serif" font-size="13" fill="#1f2328">',
        *parts,
        "</svg>",
        sep="\n",
    )


main()
