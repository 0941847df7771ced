/**
 * Paces the requests of remote clients, so that a crowd cannot delay heartbeats.
 *
 * The event loop reads all ready sockets before it runs a timer. If each request were handled on arrival, thousands of
 * them would block the node for longer than the election timeout. The node therefore starts only a few per turn of the
 * event loop. While many clients are waiting, it turns further ones away, before their requests can time out.
 */
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import type { Notes } from "../../../Transport.ts"
import { decode, encode } from "../protocol/requestFraming.ts"
import type { Limits } from "./loadShedding.ts"

/** The number of requests that start in one turn of the event loop. */
export const requestsPerTurn = 64

/** The number of waiting clients that makes a crowd. One client's requests never do, however many there are. */
export const crowdSize = 512

type Receive = Parameters<Notes["listen"]>[0]

/** Returns the response that turns a request away, or undefined if the request must be served. */
export type Shed = (request: string) => string | undefined

class Intake {
  readonly #limits: Limits
  readonly #receive: Receive
  readonly #run: (effect: Effect.Effect<void>) => unknown
  readonly #waiting = new Set<Parameters<Receive>>()
  /** The number of waiting requests of each client. */
  readonly #clients = new Map<string, number>()
  #bytes = 0
  /** The number of requests that have started since the last yield. */
  #started = 0

  constructor(limits: Limits, receive: Receive, run: (effect: Effect.Effect<void>) => unknown) {
    this.#limits = limits
    this.#receive = receive
    this.#run = run
  }

  isCrowdedFor(client: string): boolean {
    return this.#clients.size >= crowdSize && !this.#clients.has(client)
  }

  add(arrival: Parameters<Receive>): void {
    if (this.#started < requestsPerTurn && this.#waiting.size === 0) return this.#start(arrival)
    const [note, from] = arrival
    this.#waiting.add(arrival)
    this.#clients.set(from, (this.#clients.get(from) ?? 0) + 1)
    this.#bytes += note.length
    // Beyond the node's limits, its handlers decide. They reject what they cannot hold.
    const { maxRequestBytes, maxRequests } = this.#limits
    this.#startWhile(() => this.#waiting.size > maxRequests || this.#bytes > maxRequestBytes)
  }

  #start(arrival: Parameters<Receive>): void {
    if (++this.#started === requestsPerTurn) this.#run(this.#nextTurn)
    this.#receive(...arrival)
  }

  readonly #nextTurn = Effect.map(Effect.yieldNow, () => {
    this.#started = 0
    this.#startWhile(() => this.#started < requestsPerTurn)
  })

  #startWhile(condition: () => boolean): void {
    for (const arrival of this.#waiting) {
      if (!condition()) return
      const [note, from] = arrival
      const others = (this.#clients.get(from) ?? 1) - 1
      if (others === 0) this.#clients.delete(from)
      else this.#clients.set(from, others)
      this.#waiting.delete(arrival)
      this.#bytes -= note.length
      this.#start(arrival)
    }
  }
}

/** Returns `notes` with paced delivery, in the order of arrival. It works until the scope closes. */
export const paced = Effect.fnUntraced(function*(notes: Notes, limits: Limits, shed: Shed) {
  const run = yield* FiberSet.makeRuntime<never, void, never>()
  const isShed = (note: Uint8Array, from: string): boolean => {
    const request = decode(note)
    if (request === undefined) return true
    const response = shed(request[1])
    if (response !== undefined) notes.send(from, encode(request[0], response))
    return response !== undefined
  }
  const pacedNotes: Notes = {
    send: (to, note) => notes.send(to, note),
    listen: (receive) => {
      const intake = new Intake(limits, receive, run)
      notes.listen((...arrival) => {
        const [note, from] = arrival
        if (!intake.isCrowdedFor(from) || !isShed(note, from)) intake.add(arrival)
      })
    }
  }
  return pacedNotes
})
