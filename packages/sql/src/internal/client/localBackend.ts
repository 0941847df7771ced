/** What a client needs, on a member itself. */
import type { Raft, ReadOptions } from "effect-raft/Raft"
import type * as RaftConfig from "effect-raft/RaftConfig"
import { type Busy, Unknown } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { Scope } from "effect/Scope"
import type { Database } from "../database/database.ts"
import * as SqliteVersions from "../determinism/sqliteVersions.ts"
import type { Command, Outcome, Reply, Request } from "../protocol/statement.ts"
import { OptimisticExecution, orBusy } from "../transactions/optimisticExecution.ts"
import { SpeculativeExecution } from "../transactions/speculativeExecution.ts"
import { Pending } from "../workers/applyPipeline.ts"
import type { Call } from "../workers/calls.ts"
import { type Backend, type Failure, Transaction, type View } from "./backend.ts"
import { tooLarge } from "./errors.ts"

/** Answers queries beside the commands. */
export interface Readers {
  /** A caller will need the database soon. Meanwhile it can carry out the commands that have gathered. */
  readonly getReady?: () => void
  readonly read: (request: Request) => Effect.Effect<Outcome, Busy>
  /** Keeps the database as it is, until the scope closes. */
  readonly view: Effect.Effect<View, never, Scope>
}

const isReply = (reply: unknown): reply is Reply => typeof reply === "object" && reply !== null && !("known" in reply)

/** A node that was restored meanwhile knows that the command is in the database, and not what it has answered. */
const lostAnswer = new Unknown({ position: undefined, reason: "the command counts, and its answer was lost" })

const replyOf = (reply: unknown): Effect.Effect<Reply, Unknown> => {
  if (!(reply instanceof Pending)) return isReply(reply) ? Effect.succeed(reply) : Effect.fail(lostAnswer)
  return Effect.flatMap(Effect.catchDefect(reply.reply, () => Effect.fail(lostAnswer)), replyOf)
}

/** How often a question is asked again, and after which pause in milliseconds. */
const again = { times: 50, schedule: Schedule.spaced(20) }

export const make = (
  raft: Pick<Raft["Service"], "peers" | "propose" | "read">,
  call: Call<Database>,
  readers: Readers,
  { maxCommandBytes }: Pick<RaftConfig.Options, "maxCommandBytes">
): Backend => {
  const trials = new OptimisticExecution(call, maxCommandBytes)
  const warn = SqliteVersions.make(raft)
  const catchUp = (options: ReadOptions): Effect.Effect<void, Failure> =>
    Effect.suspend(() => {
      readers.getReady?.()
      return Effect.asVoid(Effect.retry(raft.read(undefined, options), {
        // Another node has begun to lead in the meantime. A state that is too old, however, stays so.
        while: (error) => error._tag === "NotLeader" && error.leader !== undefined && options.consistency !== "stale",
        ...again
      }))
    })
  const forecasts = new SpeculativeExecution(call, maxCommandBytes)
  const propose = (bytes: Uint8Array) => raft.propose(bytes)
  const send = (command: Command): Effect.Effect<Reply, Failure> => {
    const sent = Effect.flatMap(forecasts.send(command, propose), replyOf)
    return command instanceof Transaction ? Effect.andThen(trials.gathering.wait, sent) : sent
  }
  return {
    catchUp,
    read: (request, options) => Effect.andThen(catchUp(options), orBusy(readers.read(request))),
    view: (options) =>
      Effect.map(Effect.andThen(catchUp(options), orBusy(readers.view)), ({ piece, read }) => ({
        read: (request) => orBusy(read(request)),
        piece: (request, number) => orBusy(piece(request, number))
      })),
    next: (transaction, request) => trials.next(transaction, request),
    check: (transaction, options) => Effect.andThen(catchUp(options), trials.check(transaction)),
    forget: (transaction) => trials.forget(transaction),
    commit: (command) =>
      Effect.andThen(warn(command), send(command)).pipe(
        // The node takes no command that is too large.
        Effect.catchDefect((defect) =>
          defect instanceof RangeError ? Effect.succeed(tooLarge(defect.message)) : Effect.die(defect)
        )
      )
  }
}
