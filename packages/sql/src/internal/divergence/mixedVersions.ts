/**
 * Keeps members equal while they run different SQLite versions, as during a rolling upgrade of Node.
 *
 * Versions can compute different values, such as 15 or 17 digits for a real number. While the versions differ, each
 * write is checked: every member adds the written rows to its outcome hash, and this node acknowledges the write only
 * once a quorum reports the same hash. When the versions are equal again, the leader proposes a comparison of all rows.
 */
import type { Raft } from "effect-raft/Raft"
import { Unknown } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import type { Backend } from "../client/backend.ts"
import type { Database } from "../database/database.ts"
import { attribute, version } from "../determinism/sqliteVersions.ts"
import type { FormatUpgrade } from "../legacy/formatUpgrade.ts"
import { encodeV2 } from "../protocol/commandCodec.ts"
import type { Command, Reply } from "../protocol/statement.ts"
import type { Member } from "../remote/deduplication.ts"
import type { Call } from "../workers/calls.ts"
import { hideTemporarySchema } from "./temporarySchema.ts"

type Node = Pick<Raft["Service"], "peers" | "propose" | "status">

export interface Options {
  readonly raft: Node
  readonly format: FormatUpgrade
  /**
   * Returns true once a quorum reports the same state as this node, or false if this node has diverged. See
   * `RepairControl`.
   */
  readonly awaitAgreement: Effect.Effect<boolean>
  /** How long a write waits for the other members' hashes, in milliseconds. */
  readonly timeout: number
  /** Whether writes are checked although the versions are equal. See `externalWrites.ts`. */
  readonly isSuspect?: (() => boolean) | undefined
}

/** The interval at which the leader checks whether a comparison of all rows is due, in milliseconds. */
const pollInterval = 1000

/** The SQLite version of each other member that applies commands; undefined if it has not connected yet. */
const versionsOf = ({ peers, status }: Node): Effect.Effect<ReadonlyArray<string | undefined>> =>
  Effect.zipWith(
    status,
    peers,
    ({ id, members }, peers) =>
      members.filter((member) => member.id !== id && member.isWitness !== true).map((member) =>
        peers.find((peer) => peer.id === member.id)?.attributes[attribute]
      )
  )

const isOther = (each: string | undefined): boolean => each !== undefined && each !== version

const isMixed = (raft: Node): Effect.Effect<boolean> =>
  // Optimization: check the membership only if a peer has another version. That peer may be a witness or a former
  // member, which does not count.
  Effect.flatMap(raft.peers, (peers) =>
    peers.some(({ attributes }) => isOther(attributes[attribute]))
      ? Effect.map(versionsOf(raft), (versions) => versions.some(isOther))
      : Effect.succeed(false))

const unconfirmed = new Unknown({
  position: undefined,
  reason: "the members run different SQLite versions, and no quorum has reported the same outcome as this node"
})

const modified = new Unknown({
  position: undefined,
  reason: "another process has written to this node's database file, and no quorum has reported the same outcome"
})

const isAgreed = ({ awaitAgreement, timeout }: Options): Effect.Effect<boolean> =>
  Effect.timeoutOrElse(awaitAgreement, { duration: timeout, orElse: () => Effect.succeed(false) })

/** Withholds the recorded reply to a retried commit until a quorum has the same outcome. */
export const checkRepeats = (member: Member, options: Options): Member => ({
  ...member,
  firstReply: Effect.fnUntraced(function*(id) {
    const reply = yield* member.firstReply(id)
    const needsQuorum = reply !== undefined && (options.isSuspect?.() === true || (yield* isMixed(options.raft)))
    return !needsQuorum || (yield* isAgreed(options)) ? reply : undefined
  })
})

/**
 * Makes a backend confirm its writes with a quorum while the versions differ or the file is suspect. Format version 1
 * has no outcome hash, so its writes are not checked.
 */
export const checkWrites = (backend: Backend, options: Options): Backend => {
  const { format, raft } = options
  const checked = Effect.fnUntraced(function*(command: Command) {
    yield* format.ensure
    if (format.version === 1) return yield* backend.commit(command)
    const { id, ignoresForeignKeys } = command
    const steps = hideTemporarySchema(command.steps)
    // `base: 0` makes members validate every result that the client saw. That is needed because the triggers of
    // `rowHash.ts` can change the order in which an `UPDATE` visits rows.
    const reply = yield* backend.commit({ base: 0, id, ignoresForeignKeys, steps, isChecked: true })
    // An error needs a quorum too: another version may have accepted the statement.
    return (yield* isAgreed(options)) ? reply : yield* unconfirmed
  })
  const isSuspect = () => options.isSuspect?.() === true && format.version === 2
  const confirm = (reply: Reply) =>
    isSuspect()
      ? Effect.flatMap(isAgreed(options), (agreed) => agreed ? Effect.succeed(reply) : Effect.fail(modified))
      : Effect.succeed(reply)
  // `confirm` calls `isSuspect` again, because an external write may first be detected while this command is applied.
  // In a transaction, an earlier statement has already detected the external write.
  const unchecked = (command: Command) => {
    const { id, ignoresForeignKeys, steps } = command
    return Effect.flatMap(backend.commit(isSuspect() ? { base: 0, id, ignoresForeignKeys, steps } : command), confirm)
  }
  return {
    ...backend,
    commit: (command) => Effect.flatMap(isMixed(raft), (mixed) => mixed ? checked(command) : unchecked(command))
  }
}

/**
 * Makes every member hash all its rows at one log position. The result is added to the outcome hash, so the next
 * divergence check finds any difference. The command needs format version 2, and delays later commands by one scan of
 * the database.
 */
export const verify = ({ propose }: Pick<Node, "propose">) => propose(encodeV2({ kind: "verify" }))

/** On the leader, runs `verify` once the versions are equal after checked writes. */
export const verifyWhenEqual = (raft: Node, call: Call<Database>): Effect.Effect<never> =>
  Effect.gen(function*() {
    const { id, leader } = yield* raft.status
    if (leader !== id || !(yield* versionsOf(raft)).every((each) => each === version)) return
    if (yield* call("isUnverified")) yield* verify(raft)
  }).pipe(Effect.ignoreCause, Effect.delay(pollInterval), Effect.forever)
