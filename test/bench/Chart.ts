/** Draws SVG line charts. Both axes are logarithmic, because both span several orders of magnitude. */

export interface Chart {
  /** The file name, without its extension. */
  readonly name: string
  readonly title: string
  /** The x axis label. */
  readonly xLabel: string
  readonly unit: string
  /** The x value of each result label. */
  readonly xValues: Readonly<Record<string, number>>
}

export interface Point {
  readonly x: number
  readonly median: number
  readonly low: number
  readonly high: number
}

const width = 640
const height = 320
const margin = { top: 40, right: 24, bottom: 48, left: 72 }

interface Scale {
  readonly at: (value: number) => number
  /** The powers of ten in range. */
  readonly marks: ReadonlyArray<number>
}

const scale = (values: ReadonlyArray<number>, from: number, to: number): Scale => {
  const first = Math.floor(Math.log10(Math.min(...values)))
  const last = Math.max(first + 1, Math.ceil(Math.log10(Math.max(...values))))
  return {
    at: (value) => Math.round(10 * (from + (to - from) * (Math.log10(value) - first) / (last - first))) / 10,
    marks: Array.from({ length: last - first + 1 }, (_, i) => 10 ** (first + i))
  }
}

const name = (value: number): string =>
  value.toLocaleString("en-US", { notation: "compact", maximumSignificantDigits: 3 })

/** Renders a self-contained SVG document. */
export const draw = ({ xLabel, title, unit }: Chart, points: ReadonlyArray<Point>): string => {
  const right = width - margin.right
  const bottom = height - margin.bottom
  const x = scale(points.map((point) => point.x), margin.left, right)
  const y = scale(points.flatMap(({ high, low }) => [low, high]), bottom, margin.top)
  const text = (left: number, top: number, anchor: string, content: string) =>
    `<text x="${left}" y="${top}" text-anchor="${anchor}">${content}</text>`
  const path = points.map((point) => `${x.at(point.x)},${y.at(point.median)}`).join(" ")
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="12">`,
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    `<g fill="#333">`,
    text(margin.left, 20, "start", `${title}: ${unit}`),
    text((margin.left + right) / 2, height - 8, "middle", xLabel),
    ...x.marks.map((mark) => text(x.at(mark), bottom + 18, "middle", name(mark))),
    ...y.marks.map((mark) => text(margin.left - 8, y.at(mark) + 4, "end", name(mark))),
    "</g>",
    `<g stroke="#ddd">`,
    ...y.marks.map((mark) => `<line x1="${margin.left}" x2="${right}" y1="${y.at(mark)}" y2="${y.at(mark)}"/>`),
    "</g>",
    `<g stroke="#2563eb" fill="none" stroke-width="2">`,
    `<polyline points="${path}"/>`,
    // Error bars from the minimum to the maximum.
    ...points.map((point) => {
      const left = x.at(point.x)
      return `<line x1="${left}" x2="${left}" y1="${y.at(point.low)}" y2="${y.at(point.high)}"/>`
    }),
    "</g>",
    `<g fill="#2563eb">`,
    ...points.flatMap((point) => [
      `<circle cx="${x.at(point.x)}" cy="${y.at(point.median)}" r="3.5"/>`,
      text(x.at(point.x), y.at(point.median) - 10, "middle", name(point.median))
    ]),
    "</g>",
    "</svg>",
    ""
  ].join("\n")
}
