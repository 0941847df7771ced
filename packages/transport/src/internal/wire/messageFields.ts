/** Codecs for fields that several messages share: log positions, runs and entries. */
import type { Log, LogPosition } from "effect-raft/engine"
import { type Entries, isWellFormed } from "effect-raft/Entries"
import type { ByteReader } from "./byteReader.ts"
import type { ByteWriter } from "./byteWriter.ts"
import { content } from "./wireError.ts"

/** The fields at the start of every message. */
export interface Header {
  readonly from: string
  readonly term: number
}

/**
 * The maximum number of runs (consecutive entries of one term) in a message. Real logs span far fewer terms.
 */
export const maxRuns = 65_536

export const positionSize = 16

export const writePosition = (writer: ByteWriter, position: LogPosition.LogPosition): void => {
  writer.u53(position.term)
  writer.u53(position.index)
}

/** Reads a log position, whose term must not exceed the message's term. */
export const readPosition = (reader: ByteReader, { term }: Header): LogPosition.LogPosition => {
  const position = { term: reader.u53(), index: reader.u53() }
  if (position.term > term) throw content(`an entry of term ${position.term} in a message of term ${term}`)
  return position
}

export const runsSize = (runs: ReadonlyArray<Log.Run>): number => 4 + 16 * runs.length

export const writeRuns = (writer: ByteWriter, runs: ReadonlyArray<Log.Run>): void => {
  writer.u32(runs.length)
  for (const run of runs) {
    writer.u53(run.start)
    writer.u53(run.term)
  }
}

/** Reads runs, which must increase in start index and in term, and must not exceed the message's term. */
export const readRuns = (reader: ByteReader, { term }: Header): ReadonlyArray<Log.Run> => {
  const count = reader.u32()
  if (count > maxRuns || 16 * count > reader.remaining) {
    throw content(`invalid count of ${count} runs in ${reader.remaining} bytes`)
  }
  const runs: Array<Log.Run> = []
  let previous: Log.Run | undefined
  for (let index = 0; index < count; index++) {
    const run = { start: reader.u53(), term: reader.u53() }
    if (run.term > term) throw content(`an entry of term ${run.term} in a message of term ${term}`)
    if (previous !== undefined && (run.start <= previous.start || run.term <= previous.term)) {
      throw content("the runs are not in increasing order")
    }
    runs.push(run)
    previous = run
  }
  return runs
}

/**
 * Reads the rest of the message as `count` entries starting at index `first`. Their bytes are a view of the message,
 * not a copy.
 */
export const readEntries = (
  reader: ByteReader,
  first: LogPosition.Index,
  count: number,
  runs: ReadonlyArray<Log.Run>
): Entries | undefined => {
  // Reject a count that cannot fit. An entry takes at least one byte, plus four for its end offset.
  if (5 * count > reader.remaining) throw content(`invalid count of ${count} entries in ${reader.remaining} bytes`)
  const ends = reader.u32s(count)
  const entries = { first, runs, bytes: reader.rest(), ends }
  if (!isWellFormed(entries)) throw content("the entries do not match their message")
  return count === 0 ? undefined : entries
}
