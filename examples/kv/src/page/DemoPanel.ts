/** The demo-only controls: buttons that inject and repair faults, and a chart of the client's latency. */
import * as Chart from "./Chart.ts"
import type { Point } from "./Cluster.ts"
import * as Format from "./Format.ts"
import { button, html, write } from "./Html.ts"
import { Panel, timeMarks, times, timeScale } from "./Panels.ts"
import { type NodeEvent, windowMillis } from "./Sample.ts"
import { type Action, type ClientSecond, type Demo, type Pace, paces, type Process } from "./ServerEvents.ts"

/** The label and tooltip for each write rate of the demo client. */
const paceNames: Readonly<Record<Pace, readonly [string, string]>> = {
  none: ["Off", "No writes"],
  slow: ["10/s", "10 writes per second"],
  fast: ["100/s", "100 writes per second"]
}

/** Each fault and its repair share one toggle button, so the layout does not shift. */
const switches: ReadonlyArray<{
  readonly isOn: (process: Process) => boolean
  readonly isPossible: (process: Process) => boolean
  /** The fault, as a predicate of a sentence. */
  readonly fault: string
  readonly inject: readonly [Action, string]
  readonly repair: readonly [Action, string]
}> = [
  {
    isOn: ({ state }) => state === "ended",
    isPossible: () => true,
    fault: "was killed",
    inject: ["kill", "Kill"],
    repair: ["restart", "Restart"]
  },
  {
    isOn: ({ state }) => state === "paused",
    isPossible: ({ state }) => state !== "ended",
    fault: "is paused",
    inject: ["pause", "Pause"],
    repair: ["resume", "Resume"]
  },
  {
    isOn: ({ isCut }) => isCut,
    isPossible: () => true,
    fault: "is partitioned",
    inject: ["cut", "Partition"],
    repair: ["mend", "Reconnect"]
  }
]

export class DemoPanel {
  readonly #panel: Panel
  /** Whether the demo server is unreachable. */
  isLost = false
  readonly #paces = new Map<Pace, HTMLButtonElement>()
  readonly #buttons = new Map<string, ReadonlyArray<HTMLButtonElement>>()
  #demo: Demo = { processes: [], pace: "none" }
  #seconds: ReadonlyArray<ClientSecond> = []
  events: ReadonlyArray<NodeEvent> = []

  constructor() {
    for (const pace of paces) {
      const [label, title] = paceNames[pace]
      const choice = button(label, () => void this.#post(`/demo/client/${pace}`), { title, "aria-label": title })
      this.#paces.set(pace, choice)
    }
    const choice = html(
      "div",
      { class: "choice", role: "group", "aria-label": "Demo client write rate" },
      ...this.#paces.values()
    )
    this.#panel = new Panel("Client latency", ["area", "line", "area alarm"], choice)
    this.#panel.mark(timeMarks)
  }

  get element(): HTMLElement {
    return this.#panel.element
  }

  /** One sentence for each injected fault. */
  get faults(): ReadonlyArray<string> {
    return this.#demo.processes.flatMap((process) =>
      switches.filter(({ isOn }) => isOn(process)).map(({ fault }) => `${process.id} ${fault}.`)
    )
  }

  update(demo: Demo): void {
    this.#demo = demo
    for (const [pace, choice] of this.#paces) choice.setAttribute("aria-pressed", String(pace === demo.pace))
    for (const process of demo.processes) this.#label(process)
  }

  addSeconds(seconds: ReadonlyArray<ClientSecond>): void {
    const first = seconds[0]?.at ?? 0
    this.#seconds = [...this.#seconds.filter(({ at }) => at < first), ...seconds]
  }

  addEvents(events: ReadonlyArray<NodeEvent>): void {
    const first = events[0]?.at ?? 0
    this.events = [...this.events.filter(({ at }) => at < first), ...events]
  }

  /** Adds the buttons for a node. */
  addButtons(id: string, into: HTMLElement): void {
    const buttons = switches.map(({ inject, isOn, repair }) =>
      button(inject[1], ({ detail: clicks }) => {
        // The second click of a double click would undo the first.
        if (clicks > 1) return
        const process = this.#demo.processes.find((each) => each.id === id)
        if (process !== undefined) {
          void this.#post(`/demo/nodes/${encodeURIComponent(id)}/${(isOn(process) ? repair : inject)[0]}`)
        }
      })
    )
    this.#buttons.set(id, buttons)
    into.append(...buttons)
    const process = this.#demo.processes.find((each) => each.id === id)
    if (process !== undefined) this.#label(process)
  }

  show(now: number): void {
    this.#seconds = this.#seconds.filter(({ at }) => at > now - windowMillis)
    const isWaiting = ({ answered }: ClientSecond) => answered === 0
    const latencies = this.#seconds.map(({ at, slowest }): Point => [at, slowest])
    const waits = this.#seconds.filter(isWaiting).flatMap((
      { at }
    ): ReadonlyArray<Point> => [[at - 500, times.max], [at + 500, times.max]])
    this.#panel.draw(
      Chart.area(latencies, timeScale, now),
      Chart.line(latencies, timeScale, now),
      Chart.area(waits, timeScale, now)
    )
    const longest = Math.max(0, ...this.#seconds.map(({ slowest }) => slowest))
    const [figure = "–", unit = ""] = longest === 0 ? [] : Format.duration(longest).split(" ")
    this.#panel.setText(figure, unit, this.#detail(longest))
  }

  #detail(longest: number): string {
    if (this.isLost) return "The demo is not responding. Is it still running?"
    return longest === 0 ? "No client writes" : "Maximum over the last 3 minutes"
  }

  #label(process: Process): void {
    for (const [i, { inject, isOn, isPossible, repair }] of switches.entries()) {
      const toggle = this.#buttons.get(process.id)?.[i]
      if (toggle === undefined) continue
      const [, label] = isOn(process) ? repair : inject
      write(toggle, label)
      toggle.setAttribute("aria-label", `${label} ${process.id}`)
      toggle.classList.toggle("main", isOn(process))
      toggle.disabled = !isPossible(process)
    }
  }

  async #post(path: string): Promise<void> {
    this.isLost = !await fetch(path, { method: "POST" }).then(({ ok }) => ok, () => false)
    this.show(Date.now())
  }
}
