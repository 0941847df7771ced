/** Finds the other members with a database, and the commands that their releases support. */
import * as Effect from "effect/Effect"

/**
 * The peer metadata that 0.5.0 reads, `sql-compare` since 0.6.0, and `sql-pages` since 0.7.0. New replicated behaviour
 * depends on the cluster's feature level instead.
 */
export const attributes = {
  "sql-format": "4",
  "sql-vacuum": "1",
  "sql-verify-range": "1",
  "sql-compare": "1",
  "sql-pages": "1"
}

interface Member {
  readonly id: string
  readonly isWitness?: boolean | undefined
}

/** The fields of `Raft` that describe the members. */
export interface Members {
  readonly status: Effect.Effect<
    { readonly id: string; readonly members: ReadonlyArray<Member>; readonly featureLevel?: number }
  >
  readonly peers: Effect.Effect<ReadonlyArray<Member & { readonly attributes: Readonly<Record<string, string>> }>>
}

/** The other members that apply commands. A member that has not connected yet has no attributes. */
export const otherMembers = ({ peers, status }: Members) =>
  Effect.zipWith(
    status,
    peers,
    ({ id: own, members }, peers) =>
      members.filter(({ id, isWitness }) => id !== own && isWitness !== true)
        .map(({ id }) => ({ id, attributes: peers.find((peer) => peer.id === id)?.attributes }))
  )

/** Whether every other member with a database has connected, and has this attribute. */
export const allAnnounce = (raft: Members, name: keyof typeof attributes): Effect.Effect<boolean> =>
  Effect.map(otherMembers(raft), (others) => others.every((each) => each.attributes?.[name] !== undefined))

/** The other members with a database that run 0.5.0 or older. They keep no hashes of ranges, and ignore notes. */
export const olderMembers = (raft: Members): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(
    otherMembers(raft),
    (others) =>
      others.filter(({ attributes }) => attributes !== undefined && !("sql-compare" in attributes)).map(({ id }) => id)
  )

/** The other members that apply commands, and either run 0.4.0 (`isOlder`) or have not connected. */
export const lacking = (
  raft: Members
): Effect.Effect<ReadonlyArray<{ readonly id: string; readonly isOlder: boolean }>> =>
  Effect.map(otherMembers(raft), (others) =>
    others.filter(({ attributes }) => attributes?.["sql-format"] !== "4")
      .map(({ attributes, id }) => ({ id, isOlder: attributes !== undefined })))
