/**
 * A member's results of recent `verify` commands, for `effect-raft compare`. They are kept in memory, so they outlast
 * the rebuild of a diverged database.
 */
import type { Raft } from "effect-raft/Raft"
import { Busy } from "effect-raft/RaftError"
import type { Command, StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import type { Failure } from "../client/backend.ts"
import { replyOf } from "../client/localBackend.ts"
import { decode, encodeV2, isVerify } from "../protocol/commandCodec.ts"
import type { FormatUpgrade } from "../replica/formatUpgrade.ts"
import { Pending } from "../workers/applyPipeline.ts"

const maxKept = 16

interface Kept {
  readonly index: number
  /** The ID of the command. Members do not deduplicate it. */
  readonly key: string | undefined
  readonly reply: unknown
}

const unavailable = (reason: string) => new Busy({ kind: "Unavailable", retryAfter: 250, reason })

/** Null if the member has skipped the command, or had applied it before a restart. */
const hashOf = ({ reply }: Kept): Effect.Effect<string | null, Failure> =>
  Effect.map(
    reply instanceof Pending ? replyOf(reply) : Effect.orElseSucceed(replyOf(reply), () => undefined),
    (reply) => {
      const row = reply !== undefined && "resultSets" in reply ? reply.resultSets[0]?.rows[0] : undefined
      return row !== undefined && "hash" in row ? String(row["hash"]) : null
    }
  )

export class RecentHashes {
  #kept: ReadonlyArray<Kept> = []

  observe(machine: StateMachine["Service"]): StateMachine["Service"] {
    return {
      ...machine,
      apply: (commands) =>
        commands.some(({ payload }) => isVerify(payload))
          ? Effect.tap(machine.apply(commands), (replies) => Effect.sync(() => this.#keep(commands, replies)))
          : machine.apply(commands)
    }
  }

  #keep(commands: ReadonlyArray<Command>, replies: ReadonlyArray<unknown>): void {
    const added = commands.slice(0, replies.length).flatMap(({ payload, position: { index } }, at) =>
      isVerify(payload) ? [{ index, key: decode(payload)?.id, reply: replies[at] }] : []
    )
    this.#kept = [...this.#kept, ...added].slice(-maxKept)
  }

  /** Appends a `verify` command, and returns its index once this member has its hash. */
  readonly verify = Effect.fnUntraced(
    { self: this },
    function*(raft: Pick<Raft["Service"], "propose">, format: FormatUpgrade, key: string) {
      yield* format.ensure
      if (format.version === 1) {
        const reason = "a comparison needs format version 2: upgrade all members, and start each at least once"
        return yield* new Busy({ kind: "Unsupported", retryAfter: 1000, reason })
      }
      yield* replyOf(yield* raft.propose(encodeV2({ kind: "verify", id: key })))
      const kept = this.#kept.findLast((each) => each.key === key)
      return kept === undefined ? yield* unavailable("too many comparisons are running") : kept.index
    }
  )

  /** See `hashAt` in `operations.ts`. The command must be committed. */
  hashAt(raft: Pick<Raft["Service"], "read">, index: number): Effect.Effect<string | null, Failure> {
    const keptOr = (otherwise: Effect.Effect<string | null, Failure>) =>
      Effect.suspend(() => {
        const kept = this.#kept.find((each) => each.index === index)
        return kept === undefined ? otherwise : hashOf(kept)
      })
    // A member that has diverged rejects the read, possibly because of this very hash.
    return keptOr(Effect.flatMap(Effect.exit(raft.read(undefined, {})), (read) => keptOr(Effect.as(read, null))))
  }
}
