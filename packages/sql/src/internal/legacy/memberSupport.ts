/** Finds the members that may run 0.4.0, which stops applying at any command that is not encoded in version 1. */
import * as Effect from "effect/Effect"

/** The peer metadata that 0.5.0 reads. It is frozen: new behaviour depends on the cluster's feature level. */
export const attributes = { "sql-format": "4", "sql-vacuum": "1", "sql-verify-range": "1" }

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

/** The other members that apply commands, and either run 0.4.0 (`isOlder`) or have not connected. */
export const lacking = (
  { peers, status }: Members
): Effect.Effect<ReadonlyArray<{ readonly id: string; readonly isOlder: boolean }>> =>
  Effect.zipWith(status, peers, (status, peers) =>
    status.members.flatMap(({ id, isWitness }) => {
      const peer = peers.find((each) => each.id === id)
      const isLacking = id !== status.id && isWitness !== true && peer?.attributes["sql-format"] !== "4"
      return isLacking ? [{ id, isOlder: peer !== undefined }] : []
    }))
