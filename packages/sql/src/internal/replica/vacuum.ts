/**
 * Turns the statement `VACUUM` into a log command, with which every member rewrites its file.
 *
 * Members use `VACUUM INTO`, which keeps row IDs, whereas a plain `VACUUM` would renumber them. `VACUUM INTO` still
 * changes the page numbers and the row order of `sqlite_schema`. Statements can read both, so all members must vacuum
 * at the same log position.
 */
import type { Raft } from "effect-raft/Raft"
import type { StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Backend, Failure } from "../client/backend.ts"
import { replyOf } from "../client/localBackend.ts"
import type { FormatUpgrade } from "../legacy/formatUpgrade.ts"
import { lacking } from "../legacy/memberSupport.ts"
import { tokensOf, unquoted } from "../parsing/scanner.ts"
import { encodeV2, isVacuum } from "../protocol/commandCodec.ts"
import type { Command, Reply } from "../protocol/statement.ts"

type Node = Pick<Raft["Service"], "peers" | "propose" | "status">

/** The arguments of a command that is a single `VACUUM`. SQLite itself rejects `VACUUM` in a transaction. */
const argumentsOf = ({ steps }: Command): ReadonlyArray<string> | undefined => {
  const [step] = steps
  // Optimization: tokenize the SQL only if it contains the word "vacuum".
  if (step === undefined || steps.length > 1 || step.resultDigest !== undefined || !/vacuum/i.test(step.sql)) {
    return undefined
  }
  const [first, ...others] = tokensOf(step.sql).filter(({ word }) => word !== ";")
  return first?.word === "vacuum" ? others.map((token) => unquoted(token)) : undefined
}

const rejected = (message: string): Reply => ({ rejection: { errcode: 1, message } })

/**
 * Adds `VACUUM` to a member's backend. A repeat of the command only rewrites the files again, so it is not
 * deduplicated.
 */
export const extend = (backend: Backend, raft: Node, format: FormatUpgrade): Backend => {
  const vacuum = Effect.fnUntraced(function*(words: ReadonlyArray<string>): Effect.fn.Return<Reply, Failure> {
    if (words.includes("into")) return rejected("VACUUM INTO is not supported: run `effect-raft sql export`")
    if (words.length > 0 && words.join() !== "main") return rejected("only the database main can be vacuumed")
    yield* backend.catchUp({ consistency: "lease" })
    const older = (yield* lacking(raft)).map(({ id }) => id)
    if (older.length > 0) {
      return rejected(`VACUUM needs every member: ${older.join(", ")} has not connected, or runs an older version`)
    }
    yield* format.ensure
    if (format.version === 1) return rejected("VACUUM needs format version 2, which this database has not reached")
    return yield* Effect.flatMap(raft.propose(encodeV2({ kind: "vacuum" })), replyOf)
  })
  return {
    ...backend,
    commit: (command) => {
      const words = argumentsOf(command)
      return words === undefined ? backend.commit(command) : vacuum(words)
    }
  }
}

/** Replaces the node's snapshot after each `vacuum` command, because the snapshot still has the old size. */
export class SnapshotAfterVacuum {
  readonly #isDue = Latch.makeUnsafe()

  observe(machine: StateMachine["Service"]): StateMachine["Service"] {
    return {
      ...machine,
      apply: (commands) => {
        if (commands.some(({ payload }) => isVacuum(payload))) this.#isDue.openUnsafe()
        return machine.apply(commands)
      }
    }
  }

  /** Takes each due snapshot. A failure is ignored, because the node itself logs it and retries. */
  run({ snapshot }: Pick<Raft["Service"], "snapshot">): Effect.Effect<never> {
    return Effect.forever(Effect.all([this.#isDue.await, this.#isDue.close, Effect.ignore(snapshot)]))
  }
}
