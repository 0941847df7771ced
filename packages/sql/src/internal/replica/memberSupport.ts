/** Finds the members that may not support a command. Such a member would stop applying at that command. */
import * as Effect from "effect/Effect"

interface Member {
  readonly id: string
  readonly isWitness?: boolean | undefined
}

/** The fields of `Raft` that describe the members. */
export interface Members {
  readonly status: Effect.Effect<{ readonly id: string; readonly members: ReadonlyArray<Member> }>
  readonly peers: Effect.Effect<ReadonlyArray<Member & { readonly attributes: Readonly<Record<string, string>> }>>
}

/**
 * The other members that apply commands and have not announced `attribute` in their peer metadata. Each either runs an
 * older version (`isOlder`) or has not connected.
 */
export const lacking = (
  { peers, status }: Members,
  attribute: string
): Effect.Effect<ReadonlyArray<{ readonly id: string; readonly isOlder: boolean }>> =>
  Effect.zipWith(status, peers, (status, peers) =>
    status.members.flatMap(({ id, isWitness }) => {
      const peer = peers.find((each) => each.id === id)
      const isLacking = id !== status.id && isWitness !== true && peer?.attributes[attribute] === undefined
      return isLacking ? [{ id, isOlder: peer !== undefined }] : []
    }))
