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

interface NodeStatus {
  readonly http: string
  readonly role: string
  readonly term: number
  readonly applied: number
}

/** A node's status, or an empty list if the node does not respond. */
const statusOf = (http: string): Effect.Effect<ReadonlyArray<NodeStatus>> =>
  Effect.map(
    attempt(http, status, statusTimeout),
    (reply) => typeof reply === "string" || reply.status !== 200 ? [] : [{ ...JSON.parse(reply.body), http }]
  )

/** The leader with the highest term. */
const leaderOf = (statuses: ReadonlyArray<NodeStatus>): NodeStatus | undefined =>
  statuses.filter(({ role }) => role === "leader").toSorted((left, right) => right.term - left.term)[0]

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
        const leader = leaderOf(yield* this.#statuses)
        const reply = leader === undefined ? "Unsent" : yield* attempt(leader.http, request, totalTimeout)
        if (reply !== "Unsent") return reply === "Silent" ? undefined : reply
        yield* Effect.sleep(retryDelay)
      }
      return noLeader
    })
  }

  /**
   * Sends a read that may return stale data to the node with the newest state: the leader, or else the node that has
   * applied the most entries. Returns undefined if no node responds.
   */
  newest(request: Request): Effect.Effect<Reply | undefined> {
    return Effect.gen({ self: this }, function*() {
      const statuses = yield* this.#statuses
      const node = leaderOf(statuses) ?? statuses.toSorted((left, right) => right.applied - left.applied)[0]
      const reply = node === undefined ? "Unsent" : yield* attempt(node.http, request, totalTimeout)
      return typeof reply === "string" ? undefined : reply
    })
  }

  /** The statuses of the nodes that respond. */
  readonly #statuses = Effect.suspend(() =>
    Effect.map(Effect.forEach(this.#nodes, statusOf, { concurrency: "unbounded" }), (all) => all.flat())
  )
}
