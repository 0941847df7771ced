/**
 * Finds out what becomes of commands while the log takes them. Then their callers do not wait for the database
 * afterwards, which saves them a sixth of their time.
 *
 * Commands that are sent at the same moment are a group, and the database rehearses it. Its replies hold if the log has
 * these commands one after the other, right behind the last one that the database had. While other commands are under
 * way that cannot be, so nothing is rehearsed.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import type { SchedulerDispatcher } from "effect/Scheduler"
import { Transaction } from "../client/backend.ts"
import type { Database, Foretold } from "../database/database.ts"
import { encode } from "../protocol/commandCodec.ts"
import { pack } from "../protocol/packedCommands.ts"
import type { Command } from "../protocol/statement.ts"
import { Pending } from "../workers/applyPipeline.ts"
import type { Call } from "../workers/calls.ts"

class Group {
  readonly commands: Array<Uint8Array> = []
  /** Lets the commands go to the log. A leader may write to its disk at once, so the database hears of them before. */
  readonly departure = Latch.makeUnsafe()
  /** Absent if nothing is foretold. */
  foretelling: Fiber.Fiber<Foretold | undefined> | undefined
  /** The command in the log before the first one, and the entries of those that stand behind it without a gap. */
  #after: number | undefined
  readonly #indexes: Array<number> = []

  /**
   * The log has taken the command at `place`. Succeeds with what was foretold if that holds, or else with `pending`.
   */
  replyAt(place: number, pending: Pending): Effect.Effect<unknown> {
    const { foretelling } = this
    if (place === 0) this.#after = pending.after
    const follows = place === this.#indexes.length && (place === 0 || pending.after === this.#indexes[place - 1])
    if (!follows || foretelling === undefined) return Effect.succeed(pending)
    this.#indexes.push(pending.index)
    return Effect.map(Fiber.await(foretelling), (exit) => {
      const foretold = Exit.isSuccess(exit) ? exit.value : undefined
      return foretold !== undefined && foretold.base === this.#after ? foretold.replies[place] : pending
    })
  }
}

export class SpeculativeExecution {
  readonly #call: Call<Database>
  readonly #mostBytes: number
  /** The group that commands can still join. */
  #open: Group | undefined
  /** How many commands the log has not taken yet. */
  #underWay = 0

  /** A group with more than `mostBytes` is not rehearsed. */
  constructor(call: Call<Database>, mostBytes: number) {
    this.#call = call
    this.#mostBytes = mostBytes
  }

  /** Sends a command by `propose`. Succeeds with what was foretold, in the place of a reply that is `Pending`. */
  send<E>(command: Command, propose: (bytes: Uint8Array) => Effect.Effect<unknown, E>): Effect.Effect<unknown, E> {
    return Effect.withFiber(({ currentDispatcher }) => {
      const bytes = encode(command)
      const group = this.#open ?? this.#begin(command, currentDispatcher)
      const place = group.commands.push(bytes) - 1
      this.#underWay++
      return Effect.flatMap(
        Effect.onExitPrimitive(group.departure.whenOpen(propose(bytes)), this.#end),
        (reply) => reply instanceof Pending ? group.replyAt(place, reply) : Effect.succeed(reply)
      )
    })
  }

  readonly #end = (): undefined => void this.#underWay--

  /** Callers that have got their replies together send their next commands before the group is closed. */
  #begin(first: Command, dispatcher: SchedulerDispatcher): Group {
    const group = new Group()
    this.#open = group
    dispatcher.scheduleTask(() => {
      this.#open = undefined
      // The fiber belongs to no caller, because each of them can give up.
      const foretelling = this.#foretell(group, first)
      group.foretelling = foretelling && Effect.runFork(foretelling)
      group.departure.openUnsafe()
    }, 0)
    return group
  }

  #foretell({ commands }: Group, first: Command): Effect.Effect<Foretold | undefined> | undefined {
    // What becomes of a transaction is known from its last statement.
    if (commands.length === 1 && first instanceof Transaction && first.isFinal) {
      return Effect.succeed({ base: first.base, replies: [{ answers: [] }] })
    }
    const size = commands.reduce((sum, { length }) => sum + length, 0)
    const isAlone = this.#underWay === commands.length
    return isAlone && size <= this.#mostBytes ? this.#call("rehearse", pack(commands)) : undefined
  }
}
