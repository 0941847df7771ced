/** A node's row: its current status, and a timeline of its role, term and lag. */
import * as Chart from "./Chart.ts"
import * as Cluster from "./Cluster.ts"
import * as Format from "./Format.ts"
import { chart, html, write } from "./Html.ts"

const percent = (share: number): string => `${(100 * share).toFixed(2)}%`

const describe = ({ from, status, term, to }: Cluster.Interval): string =>
  `${Cluster.labels[status]}${status === "gone" ? "" : ` in term ${term}`} for ${
    Format.duration(Math.max(1000, to - from))
  }`

export class NodeRow {
  readonly element: HTMLElement
  /** The container for the demo's buttons. */
  readonly actions = html("div", { class: "actions" })
  readonly #role = html("span", { class: "role" })
  readonly #link = html("a", { class: "dim" })
  readonly #term = html("dd")
  readonly #last = html("dd")
  readonly #lag = html("dd")
  readonly #strip = html("div", { class: "strip", role: "img" })
  readonly #lags = chart("area", "line")
  /** The label of the lag chart's maximum. */
  readonly #maxLag = html("span", { "aria-hidden": "true" })

  constructor(id: string) {
    const figure = (name: string, value: HTMLElement) => html("div", {}, html("dt", {}, name), value)
    this.element = html(
      "article",
      { "aria-label": `Node ${id}` },
      html("div", { class: "who" }, html("h3", {}, id), this.#role, this.#link),
      html("div", { class: "past" }, this.#strip, html("div", { class: "lag" }, this.#maxLag, this.#lags.element)),
      html(
        "dl",
        {},
        figure("Term", this.#term),
        figure("Last entry", this.#last),
        figure("Lag", this.#lag)
      ),
      this.actions
    )
  }

  show(node: Cluster.Node, nodes: Cluster.Nodes, now: number): void {
    const status = Cluster.statusOf(nodes, node, now)
    const sample = node.samples.at(-1)
    const lag = Cluster.lagOf(nodes, node.id, now)
    this.element.className = `node ${status}`
    write(this.#role, Cluster.labels[status])
    write(this.#link, node.http ?? "")
    if (node.http !== undefined) this.#link.href = `http://${node.http}/`
    write(this.#term, sample === undefined ? "–" : Format.count(sample.term))
    write(this.#last, sample === undefined ? "–" : Format.count(sample.last))
    write(this.#lag, lag === undefined ? "–" : Format.counted(lag, "entry", "entries"))
    this.#drawTimeline(Cluster.intervalsOf(node, now), now)
    this.#drawLag(Cluster.lagsOf(nodes, node.id, now), now)
  }

  #drawLag(lags: ReadonlyArray<Cluster.Point>, now: number): void {
    const maxLag = Chart.roundUp(Math.max(100, ...lags.map(([, value]) => value)))
    write(this.#maxLag, `${Format.count(maxLag)} entries behind`)
    const scale = Chart.logarithmic(1, maxLag + 1)
    const points = lags.map(([at, value]): Cluster.Point => [at, value + 1])
    this.#lags.draw(Chart.area(points, scale, now), Chart.line(points, scale, now))
  }

  #drawTimeline(intervals: ReadonlyArray<Cluster.Interval>, now: number): void {
    const missing = intervals.length - this.#strip.childElementCount
    for (let count = 0; count < missing; count++) this.#strip.append(html("span"))
    for (let count = 0; count < -missing; count++) this.#strip.lastElementChild?.remove()
    for (const [i, interval] of intervals.entries()) {
      const { from, status, term, to } = interval
      const part = this.#strip.children[i]
      if (!(part instanceof HTMLElement)) continue
      part.className = status
      part.style.left = percent(Chart.xOf(from, now) / Chart.width)
      part.style.width = percent((Chart.xOf(to, now) - Chart.xOf(from, now)) / Chart.width)
      part.title = describe(interval)
      write(part, status === "gone" ? "" : `term ${term}`)
    }
    // The accessible description, for screen readers.
    this.#strip.setAttribute("aria-label", `Recent history: ${intervals.map(describe).join(", ")}`)
  }
}
