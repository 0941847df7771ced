/**
 * The commands of a client outside of the cluster, from the caller to the answer.
 *
 * The client has one request under way at a time. It carries the first commands of the queue. The client repeats them,
 * with the same numbers, until members have answered each of them. So a command counts once, and commands count in the
 * order of the calls.
 *
 * The commands that may have reached a member are always the first ones of the queue. They keep their places until they
 * are answered, because their places are their numbers. `fate` tells which ones these are.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import { NotLeader, Unknown } from "../../../RaftError.ts"
import { type Fate, join } from "../../commands/outcome.ts"
import * as SessionKey from "../../commands/sessions/sessionKey.ts"
import { type Call, type Outcome, type RunCommands, speaks } from "../protocol/clientMessages.ts"
import { type Failover, isFailure, type MemberResponse } from "./failover.ts"
import * as PendingCalls from "./pendingCalls.ts"
import { resultOfCommand } from "./replyDecoder.ts"
import { RetryPolicy } from "./retryPolicy.ts"

export interface Options {
  readonly exchange: Failover
  /** How long a caller waits, in milliseconds. */
  readonly requestTimeout: number
}

const closed = Exit.fail(new NotLeader({ leader: undefined }))

/** Whether a member may know the command by its place in the queue. */
const hasNumber = ({ fate }: PendingCalls.Caller): boolean => fate !== "DidNotHappen"

/** Whether the command keeps its place in the queue. */
const isWanted = (caller: PendingCalls.Caller): boolean => hasNumber(caller) || PendingCalls.isWaiting(caller)

/** What a member says of a command. `refusal` is what became of it if this member refuses it. */
const fateIn = (outcome: Outcome, refusal: Fate): Fate => {
  if ("lost" in outcome) return "MayHaveHappened"
  if (!("busy" in outcome) && !("absent" in outcome)) return "Happened"
  return outcome.isWithdrawn === true ? "DidNotHappen" : refusal
}

/** The error of a caller if no member can say what became of the command. */
const inDoubt = (outcome: Outcome): Exit.Exit<never, Unknown> => {
  const refusal = "busy" in outcome ? outcome.reason : "absent" in outcome ? outcome.absent : undefined
  if (refusal === undefined) return PendingCalls.unknown
  const reason = `a member refuses the command, and another one may have accepted it: ${refusal}`
  return Exit.fail(new Unknown({ position: undefined, reason }))
}

class CommandQueue {
  private readonly exchange: Failover
  private readonly callers: PendingCalls.PendingCalls
  private readonly drawKey: () => Uint8Array
  private readonly news = Latch.makeUnsafe()
  private queue: Array<PendingCalls.Caller> = []
  private isClosed = false
  private attempts = new RetryPolicy()
  private key: string
  /** The name of the session. The client opens it before the first command, if the member can do that. */
  private session: number | undefined
  private isOpened = false
  /** The number of the first command in the queue. */
  private first = 1
  private restorations = 0

  constructor(exchange: Failover, callers: PendingCalls.PendingCalls, drawKey: () => Uint8Array) {
    this.exchange = exchange
    this.callers = callers
    this.drawKey = drawKey
    this.key = SessionKey.toText(drawKey())
  }

  /** Adds a command behind all others. */
  readonly add = (call: Call, resume: PendingCalls.Resume, read?: PendingCalls.Read): void => {
    if (this.isClosed) return resume(closed)
    const caller = this.callers.add(call, resume, read)
    if (caller === undefined) return
    this.queue.push(caller)
    this.news.openUnsafe()
  }

  /** Fails the callers that still wait, because the client ends. */
  close(): void {
    this.isClosed = true
    this.callers.failAll()
  }

  /** Sends one request. Without any command to send, waits for the next one. */
  readonly turn: Effect.Effect<void> = Effect.suspend(() => {
    this.clear()
    if (this.queue.length === 0) {
      this.attempts = new RetryPolicy()
      // Quicker: a client without commands has nothing to do.
      this.news.closeUnsafe()
      return this.news.await
    }
    const patience = PendingCalls.patience(this.queue, this.callers.now)
    // The callers learn the reason for the last failure when their time is over.
    if (!this.attempts.isWorthwhile(patience)) return Effect.sleep(Math.ceil(patience))
    if (this.isOpened) return this.deliver(patience)
    return this.open(patience)
  })

  /**
   * Removes the commands that nobody waits for. One that may have reached a member keeps its place while others wait
   * behind it. A command whose caller was told that it did not happen is never sent.
   */
  private clear(): void {
    let gone = 0
    for (const each of this.queue) {
      if (!hasNumber(each) || PendingCalls.isWaiting(each)) break
      gone++
    }
    this.first += gone
    this.queue = this.queue.slice(gone)
    if (!this.queue.every(isWanted)) this.queue = this.queue.filter(isWanted)
  }

  private request(batch: ReadonlyArray<PendingCalls.Caller>): RunCommands {
    const { exchange, first, key, session } = this
    const calls = batch.map(({ call }) => call)
    const isInDoubt = exchange.refusal !== "DidNotHappen" || batch.some(hasNumber)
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
   * Opens the session. A command that was sent without it could count twice, if the members forget the session before
   * the client knows its name.
   */
  private readonly open = Effect.fnUntraced({ self: this }, function*(patience: number) {
    const told = yield* this.exchange.ask(this.request([]), patience, { attempts: this.attempts })
    if (isFailure(told)) return this.callers.failed(this.queue.slice(0, 1), told)
    if (this.isRestored()) return this.beginAnew()
    const { not, origin, session } = told.response
    this.session = session
    // Members of earlier releases open it with the first command. They do not tell the number of their cluster.
    this.isOpened = session !== undefined || (not === undefined && origin === undefined)
  })

  private deliver(patience: number): Effect.Effect<void> {
    const batch = this.callers.batches.first(this.queue)
    const { before, ...tracking } = PendingCalls.tracking(batch)
    const without = batch.find(PendingCalls.isWaiting)?.without
    // A command must not count once its caller was told that it did not happen.
    const mayLeave = () => batch.every(isWanted)
    const options = { attempts: this.attempts, without, mayLeave, ...tracking }
    const begin = this.callers.now
    return Effect.flatMap(this.exchange.ask(this.request(batch), patience, options), (told) => {
      if (isFailure(told)) {
        this.callers.failed(batch, told)
        // The next request takes as long to leave. It would be withdrawn as well, for these callers.
        if (told.isWithdrawn === true) this.callers.failWithin(this.callers.now - begin, batch)
      } else {
        this.callers.batches.succeeded()
        this.hear(batch, before, told)
        // What was sent before a restoration may have counted, and may be gone.
        if (told.response.not === "session" || this.isRestored()) this.beginAnew()
      }
      // Callers who got their answers together may ask again together, and then share the next request.
      // Quicker: they need fewer requests.
      return batch.length === 1 ? Effect.void : Effect.yieldNow
    })
  }

  private hear(
    batch: ReadonlyArray<PendingCalls.Caller>,
    before: ReadonlyArray<Fate>,
    { member, response: { outcomes = [], session } }: MemberResponse
  ): void {
    this.session ??= session
    outcomes.forEach((outcome, place) => {
      const caller = batch[place]
      if (caller === undefined || "open" in outcome) return
      const fate = fateIn(outcome, join(before[place] ?? "DidNotHappen", this.exchange.refusal))
      if (fate !== "MayHaveHappened") return this.callers.settle(caller, resultOfCommand(caller, outcome))
      // The command has counted, and this member does not have the reply. Or it refuses what another one may have
      // accepted.
      caller.without = new Set([...caller.without, member])
      if (caller.without.size >= this.exchange.size()) this.callers.settle(caller, inDoubt(outcome))
    })
  }

  /** Whether the cluster was restored from a backup since this was last asked. */
  private isRestored(): boolean {
    const restorations = this.exchange.restorations()
    const isNew = restorations > this.restorations
    this.restorations = restorations
    return isNew
  }

  /** The members do not know the session. What was sent in it may have counted. */
  private beginAnew(): void {
    for (const each of this.queue) if (hasNumber(each)) this.callers.settle(each, PendingCalls.unknown)
    this.key = SessionKey.toText(this.drawKey())
    this.session = undefined
    this.isOpened = false
    this.first = 1
  }
}

/** Makes a queue that works until the scope closes. */
export const make = Effect.fnUntraced(function*({ exchange, requestTimeout }: Options) {
  const queue = new CommandQueue(
    exchange,
    yield* PendingCalls.make(exchange, requestTimeout),
    yield* SessionKey.drawerOfClient
  )
  yield* Effect.forkScoped(Effect.forever(queue.turn, { disableYield: true }), { startImmediately: true })
  yield* Effect.addFinalizer(() => Effect.sync(() => queue.close()))
  return queue.add
})
