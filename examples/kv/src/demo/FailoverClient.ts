/** An HTTP client for the store that fails over between nodes. */
import { Clock, Effect } from "effect"

export interface Request {
  readonly method: string
  /** Includes the query string. */
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | undefined
}

export interface Reply {
  readonly status: number
  readonly etag: string | undefined
  readonly body: string
}

/** The overall timeout, and the timeouts for one attempt and for a status request, in milliseconds. */
const totalTimeout = 5000
const attemptTimeout = 1000
const statusTimeout = 500

const retryDelay = "50 millis"

/** `Unsent`: the node was not reached. `Silent`: there was no response, so the outcome is unknown. */
type Attempt = Reply | "Unsent" | "Silent"

const isRefused = (error: unknown): boolean =>
  error instanceof Error && error.cause instanceof Error && "code" in error.cause && error.cause.code === "ECONNREFUSED"

const attempt = (http: string, { body, headers, method, path }: Request, millis: number): Effect.Effect<Attempt> =>
  Effect.promise(async (stop) => {
    try {
      const signal = AbortSignal.any([stop, AbortSignal.timeout(millis)])
      const response = await fetch(`http://${http}${path}`, {
        method,
        headers,
        signal,
        ...(body !== undefined && { body })
      })
      return { status: response.status, etag: response.headers.get("etag") ?? undefined, body: await response.text() }
    } catch (error) {
      return isRefused(error) ? "Unsent" : "Silent"
    }
  })

const status: Request = { method: "GET", path: "/status", headers: {}, body: undefined }

const readStatus = (reply: Attempt): { readonly role?: string; readonly term?: number } =>
  typeof reply === "string" ? {} : JSON.parse(reply.body)

const noLeader: Reply = { status: 421, etag: undefined, body: `{"_tag":"NotLeader","leader":null}` }

export class FailoverClient {
  readonly #nodes: ReadonlyArray<string>
  /** The index of the node that last responded. */
  #current = 0

  /** `nodes` are HTTP addresses. */
  constructor(nodes: ReadonlyArray<string>) {
    this.#nodes = nodes
  }

  /** Tries the nodes in turn until one responds. Only for idempotent requests. */
  retry(request: Request): Effect.Effect<Reply | undefined> {
    return Effect.gen({ self: this }, function*() {
      const startedAt = yield* Clock.currentTimeMillis
      let last: Reply | undefined
      while ((yield* Clock.currentTimeMillis) - startedAt < totalTimeout) {
        const current = this.#current
        const reply = yield* attempt(this.#nodes[current] ?? "", request, attemptTimeout)
        if (typeof reply !== "string") {
          if (reply.status !== 421 && reply.status !== 503) return reply
          last = reply
        }
        // A concurrent request may already have failed over.
        if (this.#current === current) this.#current = (current + 1) % this.#nodes.length
        yield* Effect.sleep(retryDelay)
      }
      return last
    })
  }

  /**
   * Sends a request at most once, to the leader. Other nodes are skipped, because they block a request while they have
   * no leader. Returns undefined if the outcome is unknown.
   */
  once(request: Request): Effect.Effect<Reply | undefined> {
    return Effect.gen({ self: this }, function*() {
      const startedAt = yield* Clock.currentTimeMillis
      while ((yield* Clock.currentTimeMillis) - startedAt < totalTimeout) {
        const leader = yield* this.#leader
        const reply = leader === undefined ? "Unsent" : yield* attempt(leader, request, totalTimeout)
        if (reply !== "Unsent") return reply === "Silent" ? undefined : reply
        yield* Effect.sleep(retryDelay)
      }
      return noLeader
    })
  }

  /** The leader with the highest term. */
  readonly #leader = Effect.suspend(() =>
    Effect.map(
      Effect.forEach(this.#nodes, (http) => Effect.map(attempt(http, status, statusTimeout), readStatus), {
        concurrency: "unbounded"
      }),
      (statuses) => {
        const terms = statuses.map(({ role, term = 0 }) => role === "leader" ? term : -1)
        const newest = Math.max(...terms)
        return newest < 0 ? undefined : this.#nodes[terms.indexOf(newest)]
      }
    )
  )
}
