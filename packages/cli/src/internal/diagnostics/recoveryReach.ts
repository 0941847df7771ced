/** The part of `effect-raft status` that shows how far back point-in-time recovery reaches on each SQL node. */
import type { RaftStatus } from "effect-raft/Raft"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Table from "../terminal/table.ts"

/**
 * The ID of the SQL state machine in `RaftStatus.parts`. It is duplicated here, because `@effect-raft/sql` may not be
 * installed. Nodes store the ID on disk, so it will never change.
 */
export const sqlPart = "effect-raft/Sql"

type Reach = Pick<RaftStatus, "recoverableFrom">

export const of = (status: Pick<RaftStatus, "id" | "members" | "parts" | "recoverableFrom"> | undefined): Reach => {
  const { id, members = [], parts = [], recoverableFrom } = status ?? {}
  const isWitness = members.some((member) => member.id === id && member.isWitness === true)
  return recoverableFrom === undefined || isWitness || !parts.some((part) => part.id === sqlPart)
    ? {}
    : { recoverableFrom }
}

const describe = ({ index, takenAt }: NonNullable<Reach["recoverableFrom"]>): string => {
  if (index === 0) return "the first entry"
  if (takenAt === undefined) return `after entry ${index}`
  // The time is rounded up, because `sql recover` rejects a time before the snapshot.
  return `${FormatUnits.time(Math.ceil(takenAt / 1000) * 1000)}, after entry ${index}`
}

export const print = (members: ReadonlyArray<Reach & { readonly id: string }>): ReadonlyArray<string> => {
  const rows = members.flatMap(({ id, recoverableFrom }) => recoverableFrom ? [[id, describe(recoverableFrom)]] : [])
  return rows.length === 0 ? [] : ["", "Point-in-time recovery reaches back to:", ...Table.print(rows)]
}
