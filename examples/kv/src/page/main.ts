/**
 * The dashboard: subscribes to all nodes, and renders once per second and on every update.
 *
 * It first connects to the server that served the page: a node, or the demo server, which adds its buttons.
 */
import * as Cluster from "./Cluster.ts"
import { DemoPanel } from "./DemoPanel.ts"
import * as Diagnosis from "./Diagnosis.ts"
import { EventStream } from "./EventStream.ts"
import * as Format from "./Format.ts"
import { byId, html, write } from "./Html.ts"
import { Keys } from "./Keys.ts"
import { NodeRow } from "./NodeRow.ts"
import { WritePanels } from "./Panels.ts"
import { shift, Subscriptions } from "./Subscriptions.ts"

/** How long to wait for the nodes before showing the page anyway, in milliseconds. */
const revealTimeout = 3000

class LivePage {
  readonly #subscriptions = new Subscriptions(() => this.#showSoon())
  readonly #rows = new Map<string, NodeRow>()
  readonly #summary = byId("summary", HTMLParagraphElement)
  readonly #reasons = byId("reasons", HTMLParagraphElement)
  readonly #list = byId("nodes", HTMLDivElement)
  readonly #events = byId("events", HTMLOListElement)
  readonly #charts = byId("charts", HTMLDivElement)
  readonly #writes = new WritePanels()
  readonly #keys = new Keys(byId("keys", HTMLDivElement))
  #demo: DemoPanel | undefined
  #isWaiting = false
  #drawnEvents = ""

  start(): void {
    this.#charts.append(...this.#writes.elements)
    this.#keys.start()
    this.#connect()
    setInterval(() => this.#showSoon(), 1000)
    // The key list works without any node's event stream.
    setTimeout(() => this.#reveal(), revealTimeout)
  }

  #reveal(): void {
    document.body.classList.remove("waiting")
  }

  /**
   * Gets the node addresses from the server that served the page. If that server is a node, a normal subscription
   * replaces this stream. If it is the demo server, this stream stays open.
   */
  #connect(): void {
    let self: string | null = null
    let clockOffset = 0
    const stream: EventStream = new EventStream("/page/live", {
      hello: ({ id, now }) => {
        self = id
        clockOffset = Date.now() - now
        if (id !== null) return
        this.#enableDemo()
        if (this.#demo !== undefined) this.#demo.isLost = false
      },
      nodes: (addresses) => {
        if (self !== null) stream.close()
        for (const node of addresses) this.#subscriptions.subscribe(node, node.id === self ? "/page/live" : undefined)
      },
      demo: (demo) => this.#demo?.update(demo),
      client: (seconds) => this.#demo?.addSeconds(shift(seconds, clockOffset)),
      tidings: (events) => {
        if (self === null) this.#demo?.addEvents(shift(events, clockOffset))
      }
    }, () => {
      if (this.#demo !== undefined) this.#demo.isLost = true
    })
  }

  #enableDemo(): void {
    if (this.#demo !== undefined) return
    this.#demo = new DemoPanel()
    this.#charts.append(this.#demo.element)
    document.body.classList.add("demo")
    for (const [id, row] of this.#rows) this.#demo.addButtons(id, row.actions)
  }

  #rowOf(id: string): NodeRow {
    const known = this.#rows.get(id)
    if (known !== undefined) return known
    const row = new NodeRow(id)
    this.#rows.set(id, row)
    this.#demo?.addButtons(id, row.actions)
    return row
  }

  /** Coalesces updates from several nodes into one render. */
  #showSoon(): void {
    if (this.#isWaiting) return
    this.#isWaiting = true
    requestAnimationFrame(() => {
      this.#isWaiting = false
      this.#show()
    })
  }

  #show(): void {
    const now = Date.now()
    const { nodes } = this.#subscriptions
    const shown = Cluster.shown(nodes, now)
    if (shown.some(({ samples }) => samples.length > 0)) this.#reveal()
    write(this.#summary, Diagnosis.summary(nodes, now))
    this.#showReasons(Diagnosis.reasons(nodes, now))
    const rows = shown.map((node) => {
      const row = this.#rowOf(node.id)
      row.show(node, nodes, now)
      return row.element
    })
    const { children } = this.#list
    if (rows.length !== children.length || rows.some((row, i) => row !== children[i])) {
      this.#list.replaceChildren(...rows)
    }
    this.#writes.show(nodes, now)
    this.#demo?.show(now)
    this.#showEvents(nodes)
  }

  #showReasons(reasons: ReadonlyArray<string>): void {
    const faults = this.#demo?.faults ?? []
    const heading = ["Without a quorum, the reachable nodes cannot accept writes or confirm reads.", ...faults].join(
      " "
    )
    write(this.#reasons, reasons.length === 0 ? "" : [heading, ...reasons].join("\n"))
  }

  #showEvents(nodes: Cluster.Nodes): void {
    const perNode = [...nodes.values()].map(({ events }) => events)
    const events = Cluster.eventsOf([...perNode, this.#demo?.events ?? []])
    const drawn = JSON.stringify(events)
    if (drawn === this.#drawnEvents) return
    this.#drawnEvents = drawn
    this.#events.replaceChildren(
      ...events.map(({ at, kind, text }) =>
        html("li", { class: kind }, html("time", {}, Format.time(at)), " ", html("span", {}, text))
      )
    )
  }
}

new LivePage().start()
