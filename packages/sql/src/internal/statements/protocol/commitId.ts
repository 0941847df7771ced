/**
 * The ID of a remote client's commit. Members use it to recognize a retry, and then return the first reply. See
 * `sqlite/connection/commitTable.ts`.
 *
 * The ID hashes the last statement, whose seed is unique. It also states the commit's age, so that members can reject
 * an old retry whose record they have evicted:
 *
 *     s<sequence> <hash>         the database had recorded this many commits before this one was first sent
 *     t<time> <client> <hash>    the time of the last statement, if the client has sent no sequence number
 */
import { hash } from "node:crypto"
import { writeStep } from "./commandCodec.ts"
import type { Step } from "./statement.ts"
import { written } from "./valueCodec.ts"

/** The age bound in a commit ID. */
export type CommitAge = { readonly sequence: number } | { readonly time: number; readonly client: string }

/** Returns the ID of a commit, given its last statement. */
export const commitIdOf = (last: Step, sequence: number | undefined): string => {
  const bytes = written((writer) => writeStep(writer, { ...last, resultDigest: undefined }))
  const digest = hash("sha256", bytes, "base64url").slice(0, 20)
  if (sequence !== undefined) return `s${sequence} ${digest}`
  // Take the client's ID from the seed, which has the form `<client ID>.<counter>`.
  const client = hash("sha256", last.seed.slice(0, last.seed.lastIndexOf(".") + 1), "base64url").slice(0, 10)
  return `t${Math.min(last.at, Number.MAX_SAFE_INTEGER)} ${client} ${digest}`
}

export const ageOf = (id: string): CommitAge => {
  const [first = "", client = ""] = id.split(" ")
  const value = Number(first.slice(1)) || 0
  return first.startsWith("s") ? { sequence: value } : { time: value, client }
}

/** The error codes of replies that the commit table produces. SQLite's codes are positive. */
export const commitCodes = {
  /** The commit may have been applied before, and is not applied now. */
  unknown: -1,
  /** A cancellation with this ID was logged first, so the commit is never applied. */
  cancelled: -2
} as const
