/**
 * A cache of this member's row hashes from recent `verify` commands, for `effect-raft compare`. It is in memory, so it
 * survives the rebuild of a diverged database.
 */
import type { Raft } from "effect-raft/Raft"
import { Busy } from "effect-raft/RaftError"
import type { Command, StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import type { Failure } from "../client/backend.ts"
import { replyOf } from "../client/localBackend.ts"
import type { FormatUpgrade } from "../legacy/formatUpgrade.ts"
import { decode, encodeV2, isVerify } from "../protocol/commandCodec.ts"
import { Pending } from "../workers/applyPipeline.ts"

const maxEntries = 16

interface CacheEntry {
  readonly index: number
  /** The ID of the command. Members do not deduplicate it. */
  readonly key: string | undefined
  readonly reply: unknown
  /** Set once a snapshot has replaced the database. From then on, a failed reply is permanent. */
  readonly isFinal?: true
}

const unavailable = (reason: string) => new Busy({ kind: "Unavailable", retryAfter: 250, reason })

/** Returns the hash in a reply. Returns null if the command was skipped, failed, or was applied before a restart. */
const hashOf = ({ isFinal, reply }: CacheEntry): Effect.Effect<string | null, Failure> =>
  Effect.map(
    reply instanceof Pending && isFinal !== true
      ? replyOf(reply)
      : Effect.orElseSucceed(replyOf(reply), () => undefined),
    (reply) => {
      const row = reply !== undefined && "resultSets" in reply ? reply.resultSets[0]?.rows[0] : undefined
      return row !== undefined && "hash" in row ? String(row["hash"]) : null
    }
  )

export class RecentHashes {
  #entries: ReadonlyArray<CacheEntry> = []

  observe(machine: StateMachine["Service"]): StateMachine["Service"] {
    return {
      ...machine,
      apply: (commands) =>
        commands.some(({ payload }) => isVerify(payload))
          ? Effect.tap(machine.apply(commands), (replies) => Effect.sync(() => this.#record(commands, replies)))
          : machine.apply(commands),
      restore: (snapshot) =>
        Effect.map(machine.restore(snapshot), () => {
          this.#entries = this.#entries.map((entry) => ({ ...entry, isFinal: true }))
        })
    }
  }

  #record(commands: ReadonlyArray<Command>, replies: ReadonlyArray<unknown>): void {
    const added = commands.slice(0, replies.length).flatMap(({ payload, position: { index } }, at) =>
      isVerify(payload) ? [{ index, key: decode(payload)?.id, reply: replies[at] }] : []
    )
    this.#entries = [...this.#entries, ...added].slice(-maxEntries)
  }

  /** Appends a `verify` command, and returns its index once this member has its hash. */
  readonly verify: (
    raft: Pick<Raft["Service"], "propose">,
    format: FormatUpgrade,
    key: string
  ) => Effect.Effect<number, Failure> = Effect.fnUntraced(
    { self: this },
    function*(raft, format, key) {
      yield* format.ensure
      if (format.version === 1) {
        const reason = "a comparison needs format version 2: upgrade all members, and start each at least once"
        return yield* new Busy({ kind: "Unsupported", retryAfter: 1000, reason })
      }
      yield* replyOf(yield* raft.propose(encodeV2({ kind: "verify", id: key })))
      const cached = this.#entries.findLast((each) => each.key === key)
      return cached === undefined ? yield* unavailable("too many comparisons are running") : cached.index
    }
  )

  /** Returns the hash from the committed `verify` command at `index`, or null if this member has none. */
  hashAt(raft: Pick<Raft["Service"], "read">, index: number): Effect.Effect<string | null, Failure> {
    const cachedOr = (otherwise: Effect.Effect<string | null, Failure>) =>
      Effect.suspend(() => {
        const cached = this.#entries.find((each) => each.index === index)
        return cached === undefined ? otherwise : hashOf(cached)
      })
    // The read waits for the command. A diverged member rejects the read but may have the hash, so check again.
    return cachedOr(Effect.flatMap(Effect.exit(raft.read(undefined, {})), (read) => cachedOr(Effect.as(read, null))))
  }
}
