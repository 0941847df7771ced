/**
 * Speculative execution: runs writes and optimistic transactions against SQLite while Raft replicates them, which cuts
 * write latency by about a sixth.
 *
 * Commands sent in the same scheduler tick form a group. The speculative replies are valid only if the group's commands
 * directly follow the last applied command in the log, with no other command between them. Speculation is therefore
 * skipped while other commands are in flight.
 *
 * `Pending` is a placeholder reply. The state machine usually returns from `apply` before the writer process has run
 * the command (see `ApplyPipeline`), so `propose` resolves to a `Pending`: the command's index, the index of the
 * command before it, and an effect that waits for the real reply. This module uses the two indexes to validate the
 * speculation and substitute its reply. If the speculation was skipped or is invalid, the `Pending` is passed on, and
 * `localBackend.ts` waits for the real reply.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import type { SchedulerDispatcher } from "effect/Scheduler"
import { Transaction } from "../client/backend.ts"
import type { Database, Speculation } from "../database/database.ts"
import { pack } from "../protocol/packedCommands.ts"
import type { Command } from "../protocol/statement.ts"
import { Pending } from "../workers/applyPipeline.ts"
import type { Call } from "../workers/calls.ts"

class Group {
  readonly commands: Array<Uint8Array> = []
  /** Holds back the proposals until speculation has started, because a leader may write to disk synchronously. */
  readonly ready = Latch.makeUnsafe()
  /** Undefined if speculation was skipped. */
  speculating: Fiber.Fiber<Speculation | undefined> | undefined
  /**
   * `#after` is the log index of the command before the group. `#indexes` lists the log indexes of the group's
   * commands, until an unrelated command comes between them.
   */
  #after: number | undefined
  readonly #indexes: Array<number> = []

  /** Resolves the committed command at `offset`: to its speculative reply if that is valid, otherwise to `pending`. */
  replyAt(offset: number, pending: Pending): Effect.Effect<unknown> {
    const { speculating } = this
    if (offset === 0) this.#after = pending.after
    const follows = offset === this.#indexes.length && (offset === 0 || pending.after === this.#indexes[offset - 1])
    if (!follows || speculating === undefined) return Effect.succeed(pending)
    this.#indexes.push(pending.index)
    return Effect.map(Fiber.await(speculating), (exit) => {
      const speculation = Exit.isSuccess(exit) ? exit.value : undefined
      return speculation !== undefined && speculation.base === this.#after ? speculation.replies[offset] : pending
    })
  }
}

export class SpeculativeExecution {
  readonly #call: Call<Database>
  readonly #maxBytes: number
  /** The group that commands can still join. */
  #open: Group | undefined
  /** The number of proposals in flight. */
  #inFlight = 0

  /** Groups larger than `maxBytes` are not executed speculatively. */
  constructor(call: Call<Database>, maxBytes: number) {
    this.#call = call
    this.#maxBytes = maxBytes
  }

  /**
   * Proposes a command, encoded as `bytes`. A `Pending` reply is replaced with the speculative reply if that is valid.
   */
  send<E>(
    command: Command,
    bytes: Uint8Array,
    propose: (bytes: Uint8Array) => Effect.Effect<unknown, E>
  ): Effect.Effect<unknown, E> {
    return Effect.withFiber(({ currentDispatcher }) => {
      const group = this.#open ?? this.#begin(command, currentDispatcher)
      const offset = group.commands.push(bytes) - 1
      this.#inFlight++
      return Effect.flatMap(
        Effect.onExitPrimitive(group.ready.whenOpen(propose(bytes)), this.#end),
        (reply) => reply instanceof Pending ? group.replyAt(offset, reply) : Effect.succeed(reply)
      )
    })
  }

  readonly #end = (): undefined => void this.#inFlight--

  /** Opens a group until the next scheduler task, so that callers that were resumed together join the same group. */
  #begin(first: Command, dispatcher: SchedulerDispatcher): Group {
    const group = new Group()
    this.#open = group
    dispatcher.scheduleTask(() => {
      this.#open = undefined
      // Fork a detached fiber, because any caller may be interrupted.
      const speculating = this.#speculate(group, first)
      group.speculating = speculating && Effect.runFork(speculating)
      group.ready.openUnsafe()
    }, 0)
    return group
  }

  #speculate({ commands }: Group, first: Command): Effect.Effect<Speculation | undefined> | undefined {
    // Skip the execution for a lone transaction whose last statement has shown that its commit will succeed.
    if (commands.length === 1 && first instanceof Transaction && first.isFinal) {
      return Effect.succeed({ base: first.base, replies: [{ resultSets: [] }] })
    }
    const size = commands.reduce((sum, { length }) => sum + length, 0)
    const isAlone = this.#inFlight === commands.length
    return isAlone && size <= this.#maxBytes ? this.#call("speculate", pack(commands)) : undefined
  }
}
