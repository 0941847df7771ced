/**
 * HTTP between simulated clients and the nodes, with the proxies on the way.
 *
 * `Replicated.clientHttp` calls the global `fetch`, which this module replaces as long as a simulation runs.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as FiberSet from "effect/FiberSet"
import * as Random from "effect/Random"

/**
 * What proxies do to requests. Probabilities are from 0 to 1, times are milliseconds.
 *
 * @category models
 * @since 0.1.0
 */
export interface ProxyFaults {
  /** The probability that the connection is lost: before the node gets the request, after that, or in the response. */
  readonly cut: number
  /** The probability that a node gets the request a second time, perhaps much later. */
  readonly double: number
  /** The probability that the proxy answers by itself. */
  readonly refuse: number
  /** The shortest and the longest time that a request takes on its way, and a response too. */
  readonly delay: readonly [shortest: number, longest: number]
}

export const noFaults: ProxyFaults = { cut: 0, double: 0, refuse: 0, delay: [0, 5] }

/** The nodes, and what the proxies know of them. */
interface Site {
  /** The node at each place, running or not. */
  readonly ids: ReadonlyArray<string>
  readonly nodes: ReadonlyMap<
    string,
    { readonly id: string; readonly answer: (request: string) => Effect.Effect<string> }
  >
  /** Waits until the process of a node has ended. */
  readonly ended: (id: string) => Effect.Effect<unknown>
}

interface Response {
  readonly status: number
  readonly redirected: boolean
  readonly headers: { readonly get: (name: string) => string | null }
  readonly text: () => Promise<string>
}

interface Options {
  readonly body: string
  readonly signal: { readonly addEventListener: (event: "abort", listener: () => void) => void }
}

type Fetch = (url: string, options: Options) => Promise<Response>

declare const globalThis: { fetch: unknown }

const respond = (status: number, text: Exit.Exit<string, Error>, retryAfter: string | null = null): Response => ({
  status,
  redirected: false,
  headers: { get: (name) => name === "retry-after" ? retryAfter : null },
  text: () => Exit.match(text, { onSuccess: (body) => Promise.resolve(body), onFailure: () => Promise.reject(reset) })
})

/** The errors of Node when there is no server, and when the connection is lost. */
const refused = Object.assign(new Error("connect ECONNREFUSED"), { code: "ECONNREFUSED" })
const reset = Object.assign(new Error("read ECONNRESET"), { code: "ECONNRESET" })

/** What a proxy says instead of passing a request on. Only after 502 and 504 it may have passed it on. */
const refusals = [401, 429, 502, 503, 504] as const

const happens = (probability: number) => Effect.map(Random.next, (chance) => chance < probability)

/** The host that stands for all nodes: a proxy sends each request to any of them. */
const anyNode = "cluster"

/** Names with this end exist on no network (RFC 6761), so no request can leave the simulation. */
const domain = ".invalid"

/** The URL of a place in the cluster. The node at a place may be replaced by another one. */
export const urlOf = (place: number | undefined): string => `http://${place ?? anyNode}${domain}/`

export class Web {
  faults = noFaults
  private readonly site: Site

  constructor(site: Site) {
    this.site = site
  }

  /** Sends the requests of the global `fetch` to the nodes, until the scope closes. */
  readonly open = Effect.gen({ self: this }, function*() {
    const run = yield* FiberSet.makeRuntime<never, void, never>()
    const fetch: Fetch = (url, { body, signal }) =>
      new Promise((resolve, reject) => {
        const sent = Effect.match(this.pass(url, body), { onSuccess: resolve, onFailure: reject })
        const fiber = run(sent)
        signal.addEventListener("abort", () => fiber.interruptUnsafe())
      })
    globalThis.fetch = fetch
  })

  private readonly pass = Effect.fnUntraced({ self: this }, function*(url: string, body: string) {
    const { cut, double, refuse } = this.faults
    yield* this.travel
    if (yield* happens(refuse)) return yield* this.refuse(url, body)
    if (yield* happens(cut / 3)) return yield* Effect.fail(reset)
    const answer = yield* this.deliver(url, body)
    // Not before: whoever was refused a connection has sent nothing.
    if (yield* happens(double)) yield* this.again(url, body)
    if (yield* happens(cut / 3)) return yield* Effect.fail(reset)
    yield* this.travel
    return respond(200, (yield* happens(cut / 3)) ? Exit.fail(reset) : Exit.succeed(answer))
  })

  private readonly travel = Effect.suspend(() => {
    const [shortest, longest] = this.faults.delay
    return Effect.flatMap(Random.nextIntBetween(shortest, longest), (millis) => Effect.sleep(millis))
  })

  private readonly refuse = Effect.fnUntraced({ self: this }, function*(url: string, body: string) {
    const status = refusals[yield* Random.nextIntBetween(0, refusals.length - 1)] ?? 503
    if (status === 502 || status === 504) yield* this.again(url, body)
    return respond(status, Exit.succeed("<html>"), status === 429 || status === 503 ? "1" : null)
  })

  /** A node gets the request later, and nobody hears its answer. */
  private readonly again = (url: string, body: string) =>
    Effect.flatMap(
      Random.nextIntBetween(0, 4000),
      (millis) => Effect.forkDetach(Effect.ignore(Effect.delay(this.deliver(url, body), millis)))
    )

  private readonly deliver = Effect.fnUntraced({ self: this }, function*(url: string, body: string) {
    const { ended, ids, nodes } = this.site
    const host = url.slice("http://".length, -`${domain}/`.length)
    const place = host === anyNode ? yield* Random.nextIntBetween(0, ids.length - 1) : Number(host)
    const node = nodes.get(ids[place] ?? "")
    if (node === undefined) return yield* Effect.fail(refused)
    return yield* Effect.raceFirst(node.answer(body), Effect.andThen(ended(node.id), Effect.fail(reset)))
  })
}

/** The simulation that has the global `fetch`, and all that wait for it. */
let last: Promise<unknown> = Promise.resolve()

/** Runs a simulation after those before it, and gives the platform its own `fetch` back. */
export const during = <A>(simulate: () => Promise<A>): Promise<A> => {
  const current = last.then(async () => {
    const { fetch } = globalThis
    try {
      return await simulate()
    } finally {
      globalThis.fetch = fetch
    }
  })
  last = current.catch(() => {})
  return current
}
