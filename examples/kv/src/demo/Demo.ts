/**
 * The demo server: the dashboard, with buttons that inject faults. Only `start` runs it.
 *
 * It is a separate server, so it stays available when nodes fail. Key requests are proxied to a node.
 */
import { Clock, Effect, Schedule, type Scope, Stream } from "effect"
import { BodyReader, type Exchange } from "../BodyReader.ts"
import * as Guard from "../Guard.ts"
import { HistoryBuffer } from "../HistoryBuffer.ts"
import { maxCasBytes } from "../Keys.ts"
import type { Listener } from "../Listener.ts"
import * as Page from "../Page.ts"
import type { NodeAddress, NodeEvent } from "../page/Sample.ts"
import { type Action, type Demo as DemoState, paces } from "../page/ServerEvents.ts"
import * as Reply from "../Reply.ts"
import { event, Watchers } from "../Watchers.ts"
import { DemoClient } from "./DemoClient.ts"
import { FailoverClient, type Reply as NodeReply } from "./FailoverClient.ts"
import type { NodeProcess } from "./NodeProcess.ts"
import type { PartitionProxy } from "./PartitionProxy.ts"

const maxEvents = 100

export interface Components {
  readonly listener: Listener
  readonly nodes: ReadonlyArray<NodeAddress>
  readonly processes: ReadonlyArray<NodeProcess>
  readonly network: PartitionProxy
}

/** The effect of each button, and the event that reports it. */
const actions: Readonly<
  Record<Action, readonly [(process: NodeProcess, network: PartitionProxy) => void, (id: string) => string]>
> = {
  kill: [(process) => process.kill(), (id) => `${id} was killed.`],
  restart: [(process) => process.restart(), (id) => `${id} was restarted.`],
  pause: [(process) => process.pause(), (id) => `${id} was paused.`],
  resume: [(process) => process.resume(), (id) => `${id} was resumed.`],
  cut: [({ id }, network) => network.cut(id), (id) => `${id} was partitioned from the other nodes.`],
  mend: [({ id }, network) => network.heal(id), (id) => `${id} was reconnected.`]
}

const isAction = (name: string): name is Action => Object.hasOwn(actions, name)

/** The demo's response for a node's response, which is undefined if no node responded. */
const proxied = (reply: NodeReply | undefined): Reply.Reply =>
  reply === undefined
    ? Reply.unknown
    : Reply.proxied(reply.status, reply.body, reply.etag === undefined ? {} : { ETag: reply.etag })

class Demo {
  readonly #components: Components
  readonly #store: FailoverClient
  readonly #events = new HistoryBuffer<NodeEvent>()
  readonly #watchers = new Watchers()
  readonly #bodyReader = new BodyReader(8 * maxCasBytes)
  readonly client: DemoClient

  constructor(components: Components) {
    this.#components = components
    this.#store = new FailoverClient(components.nodes.map(({ http }) => http))
    const report = (text: string) => this.#report({ kind: "trouble", text })
    // The demo client and the dashboard fail over independently.
    this.client = new DemoClient(
      new FailoverClient(components.nodes.map(({ http }) => http)),
      () => this.#watchers.count > 0,
      report
    )
  }

  /** Handles a request. Never fails. */
  handle(exchange: Exchange): Effect.Effect<Reply.Reply> {
    const { method = "", url = "" } = exchange.request
    const [path = ""] = url.split("?")
    const isRead = method === "GET" || method === "HEAD"
    if (path.startsWith("/kv/")) return this.#proxy(exchange, isRead)
    if (path.startsWith("/demo/")) {
      return method === "POST" ? this.#act(path) : Effect.succeed(Reply.methodNotAllowed(["POST"]))
    }
    if (!isRead) return Effect.succeed(Reply.methodNotAllowed(["GET", "HEAD"]))
    if (path === "/") return Page.respond("index.html")
    if (path === "/page/keys") {
      return Effect.map(this.#store.newest({ method, path: url, headers: {}, body: undefined }), proxied)
    }
    if (path === "/page/live") return Effect.catch(this.#watch, ({ reply }) => Effect.succeed(reply))
    return path.startsWith("/page/") ? Page.respond(path.slice("/page/".length)) : Effect.succeed(Reply.notFound)
  }

  #report(event: Omit<NodeEvent, "at">): Effect.Effect<void> {
    return Effect.map(Clock.currentTimeMillis, (at) => {
      this.#events.add({ at, ...event })
      this.#events.evict((_, count) => count > maxEvents)
    })
  }

  /** Proxies a key request to a node. */
  #proxy(exchange: Exchange, isRead: boolean): Effect.Effect<Reply.Reply> {
    const { headers, method = "", url = "" } = exchange.request
    const conditions = ["if-match", "if-none-match"].flatMap((name) => {
      const value = headers[name]
      return typeof value === "string" ? [[name, value]] : []
    })
    return Effect.gen({ self: this }, function*() {
      const body = isRead ? undefined : yield* this.#bodyReader.read(exchange, maxCasBytes)
      const request = { method, path: url, headers: Object.fromEntries(conditions), body }
      return proxied(yield* (isRead ? this.#store.retry(request) : this.#store.once(request)))
    }).pipe(Effect.catch(({ reply }) => Effect.succeed(reply)))
  }

  #act(path: string): Effect.Effect<Reply.Reply> {
    const [, , kind, name, action = ""] = path.split("/")
    const pace = kind === "client" ? paces.find((each) => each === name) : undefined
    if (pace !== undefined) {
      this.client.pace = pace
      return Effect.succeed(Reply.json({}))
    }
    const process = kind === "nodes" ? this.#components.processes.find(({ id }) => id === name) : undefined
    if (process === undefined || !isAction(action)) return Effect.succeed(Reply.notFound)
    const [act, describe] = actions[action]
    act(process, this.#components.network)
    return Effect.as(this.#report({ kind: "note", text: describe(process.id) }), Reply.json({}))
  }

  get #state(): DemoState {
    const processes = this.#components.processes.map(({ id, state }) => ({
      id,
      state,
      isCut: this.#components.network.isCut(id)
    }))
    return { processes, pace: this.client.pace }
  }

  /** Streams the node addresses, the injected faults and the demo client's latency to the dashboard. */
  readonly #watch: Effect.Effect<Reply.Reply, Reply.Rejection> = Effect.suspend(() => {
    const seen = { seconds: 0, events: 0 }
    const ticks = Stream.fromSchedule(Schedule.spaced("100 millis"))
    const hello = Effect.map(
      Clock.currentTimeMillis,
      (now) =>
        event("hello", JSON.stringify({ id: null, now })) + event("nodes", JSON.stringify(this.#components.nodes))
    )
    const states = Stream.changes(Stream.map(ticks, () => event("demo", JSON.stringify(this.#state))))
    const updates = Stream.map(ticks, () => {
      const seconds = this.client.seconds.since(seen.seconds)
      const events = this.#events.since(seen.events)
      seen.seconds = this.client.seconds.end
      seen.events = this.#events.end
      return (seconds.length === 0 ? "" : event("client", JSON.stringify(seconds)))
        + (events.length === 0 ? "" : event("tidings", JSON.stringify(events)))
    })
    const output = Stream.filter(Stream.merge(states, updates), (text) => text !== "")
    return this.#watchers.respond(Stream.concat(Stream.fromEffect(hello), output))
  })
}

/** Serves the dashboard until the scope closes. */
export const serve = (components: Components): Effect.Effect<void, never, Scope.Scope> =>
  Effect.gen(function*() {
    const demo = new Demo(components)
    const guard = Guard.make(components.listener.address, [])
    yield* Effect.forkScoped(demo.client.run)
    yield* components.listener.serve((exchange) => {
      const rejection = guard(exchange.request)
      return rejection === undefined ? demo.handle(exchange) : Effect.succeed(rejection)
    })
  })
