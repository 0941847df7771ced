/**
 * The command queue of a remote client.
 *
 * One request is in flight at a time, and it carries the commands at the head of the queue. The client retries them
 * with the same sequence numbers until each has an outcome. So each command is applied exactly once, and in call order.
 *
 * Commands that may have reached a member are always at the head of the queue. They keep their positions until they
 * have an outcome, because the position determines the sequence number. `hasSequenceNumber` identifies such commands.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import { NotLeader, Unknown } from "../../../RaftError.ts"
import { type CommandOutcome, join } from "../../commands/outcome.ts"
import * as SessionKey from "../../commands/sessions/sessionKey.ts"
import { type Call, type Outcome, type RunCommands, speaks } from "../protocol/clientMessages.ts"
import { type Failover, isFailure, type MemberResponse } from "./failover.ts"
import * as PendingCalls from "./pendingCalls.ts"
import { resultOfCommand } from "./replyDecoder.ts"
import { RetryPolicy } from "./retryPolicy.ts"

export interface Options {
  readonly failover: Failover
  /** The timeout of a call, in milliseconds. */
  readonly requestTimeout: number
}

const closed = Exit.fail(new NotLeader({ leader: undefined }))

/** Whether a member may have received the command, which fixes its sequence number. */
const hasSequenceNumber = ({ outcome }: PendingCalls.Caller): boolean => outcome !== "DidNotHappen"

const mustKeep = (caller: PendingCalls.Caller): boolean => hasSequenceNumber(caller) || PendingCalls.isWaiting(caller)

/**
 * Decides from a member's response whether a command happened. Returns `ifRejected` if the member rejected the command
 * without cancelling its sequence number.
 */
const classify = (outcome: Outcome, ifRejected: CommandOutcome): CommandOutcome => {
  if ("lost" in outcome) return "MayHaveHappened"
  if (!("busy" in outcome) && !("absent" in outcome)) return "Happened"
  return outcome.isWithdrawn === true ? "DidNotHappen" : ifRejected
}

/** The caller's error if no member can report the command's outcome. */
const inDoubt = (outcome: Outcome): Exit.Exit<never, Unknown> => {
  const rejection = "busy" in outcome ? outcome.reason : "absent" in outcome ? outcome.absent : undefined
  if (rejection === undefined) return PendingCalls.unknown
  const reason = `a member rejected the command, but another may have accepted it: ${rejection}`
  return Exit.fail(new Unknown({ position: undefined, reason }))
}

class CommandQueue {
  private readonly failover: Failover
  private readonly callers: PendingCalls.PendingCalls
  private readonly generateKey: () => Uint8Array
  private readonly enqueued = Latch.makeUnsafe()
  private queue: Array<PendingCalls.Caller> = []
  private isClosed = false
  private attempts = new RetryPolicy()
  private key: string
  /** The session ID. The client opens the session before its first command, if the member supports that. */
  private session: number | undefined
  private isOpened = false
  /** The sequence number of the first command in the queue. */
  private first = 1
  private restorations = 0

  constructor(failover: Failover, callers: PendingCalls.PendingCalls, generateKey: () => Uint8Array) {
    this.failover = failover
    this.callers = callers
    this.generateKey = generateKey
    this.key = SessionKey.toHex(generateKey())
  }

  readonly add = (call: Call, resume: PendingCalls.Resume, read?: PendingCalls.Read): void => {
    if (this.isClosed) return resume(closed)
    const caller = this.callers.add(call, resume, read)
    if (caller === undefined) return
    this.queue.push(caller)
    this.enqueued.openUnsafe()
  }

  /** Fails all waiting callers when the client shuts down. */
  close(): void {
    this.isClosed = true
    this.callers.failAll()
  }

  /** Sends one request, or waits for a command if the queue is empty. */
  readonly iterate: Effect.Effect<void> = Effect.suspend(() => {
    this.clear()
    if (this.queue.length === 0) {
      this.attempts = new RetryPolicy()
      // Optimization: sleep until a command is enqueued, instead of polling.
      this.enqueued.closeUnsafe()
      return this.enqueued.await
    }
    const timeLeft = PendingCalls.timeLeft(this.queue, this.callers.now)
    // If there is no time for another attempt, let the callers time out with the reason for the last failure.
    if (!this.attempts.isWorthwhile(timeLeft)) return Effect.sleep(Math.ceil(timeLeft))
    if (this.isOpened) return this.deliver(timeLeft)
    return this.open(timeLeft)
  })

  /**
   * Removes commands without a waiting caller. A command that may have reached a member is removed only from the head,
   * so that later commands keep their sequence numbers. An unsent command is removed from any position, because its
   * caller may have received a "did not happen" error.
   */
  private clear(): void {
    let removed = 0
    for (const each of this.queue) {
      if (!hasSequenceNumber(each) || PendingCalls.isWaiting(each)) break
      removed++
    }
    this.first += removed
    this.queue = this.queue.slice(removed)
    if (!this.queue.every(mustKeep)) this.queue = this.queue.filter(mustKeep)
  }

  private request(batch: ReadonlyArray<PendingCalls.Caller>): RunCommands {
    const { failover, first, key, session } = this
    const calls = batch.map(({ call }) => call)
    const isInDoubt = failover.ifRejected !== "DidNotHappen" || batch.some(hasSequenceNumber)
    return {
      do: calls,
      key,
      first,
      wait: PendingCalls.wait,
      speaks,
      ...(isInDoubt && { isInDoubt }),
      ...(session !== undefined && { session })
    }
  }

  /**
   * Opens the session with an empty request. Opening it with a command would be unsafe: the session could expire before
   * the client receives its ID. A retry would then open a new session and apply the command again.
   */
  private readonly open = Effect.fnUntraced({ self: this }, function*(timeLeft: number) {
    const result = yield* this.failover.request(this.request([]), timeLeft, { attempts: this.attempts })
    if (isFailure(result)) return this.callers.failed(this.queue.slice(0, 1), result)
    if (this.isRestored()) return this.resetSession()
    const { not, origin, session } = result.response
    this.session = session
    // An older member sends no cluster ID and opens the session with the first command, so proceed in that case too.
    this.isOpened = session !== undefined || (not === undefined && origin === undefined)
  })

  private deliver(timeLeft: number): Effect.Effect<void> {
    const batch = this.callers.batches.first(this.queue)
    const { before, ...tracking } = PendingCalls.tracking(batch)
    const excluded = batch.find(PendingCalls.isWaiting)?.excluded
    // Cancel the request if it is still unsent when a caller times out, because that caller gets a "did not happen"
    // error.
    const maySend = () => batch.every(mustKeep)
    const options = { attempts: this.attempts, excluded, maySend, ...tracking }
    const start = this.callers.now
    return Effect.flatMap(this.failover.request(this.request(batch), timeLeft, options), (result) => {
      if (isFailure(result)) {
        this.callers.failed(batch, result)
        // A retry will probably take as long as this attempt. Fail the callers that have less time left than that.
        if (result.isWithdrawn === true) this.callers.failWithin(this.callers.now - start, batch)
      } else {
        this.callers.batches.succeeded()
        this.handleResponse(batch, before, result)
        // Start a new session if this session was evicted, or if the cluster was restored from a backup.
        if (result.response.not === "session" || this.isRestored()) this.resetSession()
      }
      // Yield, so that the callers that were just resumed can add their next commands to one request.
      // Optimization: batching saves requests.
      return batch.length === 1 ? Effect.void : Effect.yieldNow
    })
  }

  private handleResponse(
    batch: ReadonlyArray<PendingCalls.Caller>,
    before: ReadonlyArray<CommandOutcome>,
    { member, response: { outcomes = [], session } }: MemberResponse
  ): void {
    this.session ??= session
    outcomes.forEach((outcome, index) => {
      const caller = batch[index]
      if (caller === undefined || "open" in outcome) return
      const combined = classify(outcome, join(before[index] ?? "DidNotHappen", this.failover.ifRejected))
      if (combined !== "MayHaveHappened") return this.callers.settle(caller, resultOfCommand(caller, outcome))
      // Try another member. This member either lacks the reply or rejected the command, and another member may have the
      // reply.
      caller.excluded = new Set([...caller.excluded, member])
      if (caller.excluded.size >= this.failover.size()) this.callers.settle(caller, inDoubt(outcome))
    })
  }

  /** Whether the cluster was restored from a backup since this method last ran. */
  private isRestored(): boolean {
    const restorations = this.failover.restorations()
    const isNew = restorations > this.restorations
    this.restorations = restorations
    return isNew
  }

  /**
   * Starts a new session, because the members no longer have the old session. The old session's commands may have been
   * applied.
   */
  private resetSession(): void {
    for (const each of this.queue) if (hasSequenceNumber(each)) this.callers.settle(each, PendingCalls.unknown)
    this.key = SessionKey.toHex(this.generateKey())
    this.session = undefined
    this.isOpened = false
    this.first = 1
  }
}

/** Creates a queue that runs until the scope closes. */
export const make = Effect.fnUntraced(function*({ failover, requestTimeout }: Options) {
  const queue = new CommandQueue(
    failover,
    yield* PendingCalls.make(failover, requestTimeout),
    yield* SessionKey.clientKeyGenerator
  )
  yield* Effect.forkScoped(Effect.forever(queue.iterate, { disableYield: true }), { startImmediately: true })
  yield* Effect.addFinalizer(() => Effect.sync(() => queue.close()))
  return queue.add
})
