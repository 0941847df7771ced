/** The write throughput and latency charts. */
import * as Chart from "./Chart.ts"
import type { Nodes, Point } from "./Cluster.ts"
import * as Format from "./Format.ts"
import { chart, html, write } from "./Html.ts"
import * as Traffic from "./Traffic.ts"

/** The range and grid lines of the latency charts, in milliseconds. */
export const times = { min: 0.1, max: 10_000, marks: [1, 10, 100, 1000] } as const

/** A chart with a title, a headline figure and a caption. */
export class Panel {
  readonly element: HTMLElement
  readonly #figure = html("strong", {}, "–")
  readonly #unit = html("span")
  readonly #detail = html("p", { class: "dim detail" }, " ")
  readonly #chart
  readonly #marks = html("div", { class: "marks", "aria-hidden": "true" })

  constructor(title: string, paths: ReadonlyArray<string>, ...controls: ReadonlyArray<HTMLElement>) {
    this.#chart = chart(...paths)
    this.element = html(
      "section",
      { "aria-label": title },
      html("h2", {}, title),
      html(
        "div",
        { class: "panel" },
        html("div", { class: "toolbar" }, html("p", { class: "figure" }, this.#figure, " ", this.#unit), ...controls),
        this.#detail,
        html("div", { class: "plot" }, this.#marks, this.#chart.element),
        html("div", { class: "axis", "aria-hidden": "true" }, html("span", {}, "3 min ago"), html("span", {}, "now"))
      )
    )
  }

  setText(figure: string, unit: string, detail: string): void {
    write(this.#figure, figure)
    write(this.#unit, unit)
    write(this.#detail, detail)
  }

  draw(...outlines: ReadonlyArray<string>): void {
    this.#chart.draw(...outlines)
  }

  /** Labels the y axis. Heights range from 0 at the bottom to 1 at the top. */
  mark(marks: ReadonlyArray<readonly [height: number, name: string]>): void {
    const drawn = JSON.stringify(marks)
    if (this.#marks.dataset["drawn"] === drawn) return
    this.#marks.dataset["drawn"] = drawn
    this.#marks.replaceChildren(...marks.map(([height, name]) => {
      const mark = html("span", {}, name)
      mark.style.bottom = `${100 * height}%`
      return mark
    }))
  }
}

export const timeScale = Chart.logarithmic(times.min, times.max)

export const timeMarks = times.marks.map((mark) => [timeScale(mark), Format.duration(mark)] as const)

/** The headline figures are averaged over this many milliseconds, so that they are stable enough to read. */
const recent = 6000

const average = (values: ReadonlyArray<number>): number =>
  values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length)

export class WritePanels {
  readonly #rate = new Panel("Writes", ["area", "line"])
  readonly #times = new Panel("Write latency", ["line faint", "line"])
  readonly elements = [this.#rate.element, this.#times.element]

  constructor() {
    this.#times.mark(timeMarks)
  }

  show(nodes: Nodes, now: number): void {
    const seconds = Traffic.seconds(nodes, now)
    const last = seconds.filter(({ at }) => at > now - recent)
    const rates = seconds.map(({ at, perSecond }): Point => [at, perSecond])
    const peak = Math.max(1, ...rates.map(([, rate]) => rate))
    const scale = Chart.linear(peak)
    this.#rate.setText(
      last.length === 0 ? "–" : Format.rate(average(last.map(({ perSecond }) => perSecond))),
      "per second",
      `Peak over the last 3 minutes: ${Format.rate(peak)} per second`
    )
    this.#rate.mark([[0, "0"], [1, Format.count(Chart.roundUp(peak))]])
    this.#rate.draw(Chart.area(rates, scale, now), Chart.line(rates, scale, now))
    this.#showTimes(seconds, last, now)
  }

  #showTimes(seconds: ReadonlyArray<Traffic.Second>, last: ReadonlyArray<Traffic.Second>, now: number): void {
    const points = (field: "median" | "slowest") =>
      seconds.flatMap((second): ReadonlyArray<Point> => second[field] === undefined ? [] : [[second.at, second[field]]])
    const medians = last.flatMap(({ median }) => median ?? [])
    const slowest = points("slowest")
    const [figure = "–", unit = ""] = medians.length === 0 ? [] : Format.duration(average(medians)).split(" ")
    const worst = Math.max(0, ...slowest.map(([, millis]) => millis))
    this.#times.setText(
      figure,
      unit === "" ? "" : `${unit} median`,
      worst === 0 ? "No writes in the last 3 minutes" : `Maximum over the last 3 minutes: ${Format.duration(worst)}`
    )
    this.#times.draw(Chart.line(slowest, timeScale, now), Chart.line(points("median"), timeScale, now))
  }
}
