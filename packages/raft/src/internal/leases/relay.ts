/**
 * A member's side of the renewals of one field. It sends them to the leader in batches, and repeats a batch until a
 * leader answers. A batch never gains a renewal, so any answer to it was made after all of its renewals had arrived.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as Predicate from "effect/Predicate"
import { Busy, NotLeader } from "../../RaftError.ts"
import * as Monotonic from "../../shared/Monotonic.ts"
import { generateClientId } from "../commands/sessions/sessionKey.ts"
import type { ReadRequest } from "../driver/requests/reads.ts"
import type { RequestError } from "../driver/requests/requestErrors.ts"
import type { LeaseNode } from "../service/definition/leaseHost.ts"
import type { Renewal, Verdict } from "./lessor.ts"
import type { Renew, Send, Verdicts } from "./messages.ts"
import { batchInterval, makePace } from "./pace.ts"
import { maxKeyLength } from "./rows.ts"

/** The wait for an answer before a batch is sent to the same leader again, in milliseconds. */
const repeatAfter = 500

/** A batch fails once no leader has answered this member for this many milliseconds, so that clients try another. */
const silenceTimeout = 2000

/** The maximum number of renewals that wait on one member. */
export const maxWaiting = 32_768

/** Upper bounds of the bytes in a message: for a character of a key, for the rest of a renewal, and for the header. */
const bytes = { character: 6, renewal: 32, header: 1024 }

/** The maximum size of a batch in bytes, unless the transport's limit is lower. */
const maxBatchBytes = 262_144

interface Batch {
  readonly message: Renew & { readonly keys: Array<string>; readonly tokens: Array<number> }
  readonly requests: Array<ReadRequest>
  size: number
  /** Undefined until the first flush, which closes the batch. */
  since: number | undefined
  sent: { readonly to: string; readonly at: number } | undefined
}

/** A local caller's payload has not been decoded. */
const isRenewal = (payload: unknown): payload is Renewal =>
  Predicate.isObject(payload) && typeof payload.key === "string" && payload.key.length <= maxKeyLength &&
  Number.isSafeInteger(payload.token)

const exits: Record<Verdict, Exit.Exit<Verdict>> = {
  Renewed: Exit.succeed("Renewed"),
  Ending: Exit.succeed("Ending"),
  Ended: Exit.succeed("Ended")
}

const isWaiting = ({ answer }: ReadRequest): boolean => answer !== undefined

class Relay {
  /** Open while a batch waits for its first flush. */
  readonly hasNew = Latch.makeUnsafe()
  private readonly node: LeaseNode
  private readonly name: string
  private readonly send: Send
  /** Tells the runs of this member apart. */
  private readonly run: string
  private readonly batches = new Map<string, Batch>()
  private newest: Batch | undefined
  private lastNumber = 0
  private waiting = 0
  private hasAnswer = false
  private answeredAt = Number.NEGATIVE_INFINITY

  constructor(node: LeaseNode, name: string, send: Send, run: string) {
    this.node = node
    this.name = name
    this.send = send
    this.run = run
  }

  submit(request: ReadRequest, payload: unknown): void {
    const { stopped } = this.node.feed
    if (stopped !== undefined) return request.answer?.(Exit.fail(stopped))
    // No grant has such a key or token.
    if (!isRenewal(payload)) return request.answer?.(exits.Ended)
    if (this.waiting >= maxWaiting) {
      return request.answer?.(Exit.fail(new Busy({ kind: "Overloaded", retryAfter: repeatAfter })))
    }
    const size = bytes.renewal + bytes.character * payload.key.length
    const batch = this.batchFor(size)
    batch.message.keys.push(payload.key)
    batch.message.tokens.push(payload.token)
    batch.requests.push(request)
    batch.size += size
    this.waiting++
    this.hasNew.openUnsafe()
  }

  receive({ batch: id, exceptions }: Verdicts): void {
    const batch = this.batches.get(id)
    if (batch === undefined) return
    this.hasAnswer = true
    const verdicts = new Map(exceptions)
    this.finish(batch, (index) => exits[verdicts.get(index) ?? "Renewed"])
  }

  /** Returns whether another flush must follow, to repeat a batch or to note the time of an answer. */
  flush(now: number): boolean {
    const { feed: { stopped }, isCutOff, state } = this.node
    const { leader } = state()
    if (this.hasAnswer) this.answeredAt = now
    this.hasAnswer = false
    this.newest = undefined
    this.hasNew.closeUnsafe()
    // A caller may submit again as soon as it is answered. That batch must stay open until the next flush.
    for (const batch of Array.from(this.batches.values())) {
      batch.since ??= now
      const isHopeless = (leader === undefined && isCutOff()) ||
        now - Math.max(batch.since, this.answeredAt) >= silenceTimeout
      if (stopped !== undefined || isHopeless || !batch.requests.some(isWaiting)) {
        this.fail(batch, stopped ?? new NotLeader({ leader: undefined }))
      } else if (leader !== undefined && (batch.sent?.to !== leader || now - batch.sent.at >= repeatAfter)) {
        batch.sent = { to: leader, at: now }
        this.send(leader, batch.message)
      }
    }
    return this.batches.size > 0 || this.hasAnswer
  }

  /** Fails the renewals that wait when the node stops. */
  close(): void {
    const error = this.node.feed.stopped ?? new NotLeader({ leader: undefined })
    for (const batch of Array.from(this.batches.values())) this.fail(batch, error)
  }

  private batchFor(size: number): Batch {
    const { name, newest, node } = this
    if (newest !== undefined && newest.size + size <= Math.min(maxBatchBytes, node.maxNoteBytes)) return newest
    const id = `${this.run} ${++this.lastNumber}`
    const message: Batch["message"] = { _tag: "Renew", name, batch: id, keys: [], tokens: [] }
    const batch = { message, requests: [], size: bytes.header, since: undefined, sent: undefined }
    this.batches.set(id, batch)
    return this.newest = batch
  }

  private fail(batch: Batch, error: RequestError): void {
    const exit = Exit.fail(error)
    this.finish(batch, () => exit)
  }

  private finish(batch: Batch, exitAt: (index: number) => Exit.Exit<Verdict, RequestError>): void {
    if (!this.batches.delete(batch.message.batch)) return
    if (batch === this.newest) this.newest = undefined
    this.waiting -= batch.requests.length
    batch.requests.forEach((request, index) => request.answer?.(exitAt(index)))
  }
}

/** Runs until the scope closes. A renewal on an idle member is sent immediately. */
export const start = Effect.fnUntraced(function*(node: LeaseNode, name: string, send: Send) {
  const relay = new Relay(node, name, send, yield* generateClientId)
  yield* Effect.addFinalizer(() => Effect.sync(() => relay.close()))
  const pace = makePace()
  const round = Effect.gen(function*() {
    const isBusy = relay.flush(yield* Monotonic.now)
    yield* isBusy ? Effect.raceFirst(relay.hasNew.await, Effect.sleep(batchInterval)) : relay.hasNew.await
    if (relay.hasNew.isOpen()) yield* pace
  })
  yield* Effect.forkScoped(Effect.forever(round))
  const handle: Pick<Relay, "receive" | "submit"> = relay
  return handle
})
