/** Reads entries of the log, and returns those of their commands that count; see `SessionTable`. */
import type { Index } from "../../../engine/data/LogPosition.ts"
import { type Entries, Kind } from "../../../Entries.ts"
import { PackedCommands } from "../../driver/packedCommands.ts"
import { find, findNumbered, type Numbered } from "../entryFormat.ts"
import type { SessionTable } from "./sessionTable.ts"

/** Commands of one session that stand side by side in the log. Their numbers follow each other, from `number` on. */
export interface Series extends Numbered {
  /** The entry of the first one, and its place among the commands of its batch. */
  readonly index: Index
  readonly place: number
  count: number
}

export interface Piece {
  /** The last entry that was read. */
  readonly last: Index
  readonly commands: PackedCommands
  /** The commands that have numbers. By these, their senders recognize the replies. */
  readonly sent: ReadonlyArray<Series>
}

/** Commands that the state machine has applied, with one reply for each. */
export interface Answered extends Omit<Piece, "last"> {
  readonly replies: ReadonlyArray<unknown>
}

/**
 * Reads entries. The ledger decides which of their commands count.
 *
 * With `stopsAtChanges` it stops before an entry that can make the state change by itself: one with a later time of the
 * cluster, or with what all members can do. The state machine must have applied the commands before it by then, and
 * none behind it.
 */
export const read = ({ bytes, ends, first, runs }: Entries, ledger: SessionTable, stopsAtChanges: boolean): Piece => {
  const commands = new PackedCommands(bytes, ends.length)
  const sent: Array<Series> = []
  /** The newest series. */
  let series: Series | undefined
  let { now } = ledger
  let index = first
  let start = 0
  let run = 0
  // Every node does this for every command, so most of them need no object.
  for (const end of ends) {
    while (run + 1 < runs.length && (runs[run + 1]?.start ?? 0) <= index) run++
    const term = runs[run]?.term ?? 0
    const kind = bytes[start]
    const next = kind === Kind.marked && series !== undefined && series.index + series.count === index
      ? findNumbered(bytes, start + 1, end, series.session, series.number + series.count)
      : undefined
    if (kind === Kind.command) {
      commands.add(start + 1, end, index, term, now)
    } else if (series !== undefined && next !== undefined) {
      // The number before it has counted, so this one does.
      ledger.count(index, series.session, series.number + series.count++)
      commands.add(next, end, index, term, now)
    } else if (kind === Kind.marked) {
      const marks = find(bytes, start + 1, end)
      if (marks === undefined) throw new Error(`the marks of entry ${index} are damaged`)
      const isChange = marks.agreed !== undefined || (marks.time !== undefined && marks.time > now)
      if (stopsAtChanges && index > first && isChange) break
      const counts = ledger.admit(index, marks)
      now = ledger.now
      if (counts && marks.start !== undefined) {
        const { numbered } = marks
        series = numbered &&
          { session: numbered.session, number: numbered.number, index, place: commands.length, count: 1 }
        if (series !== undefined) sent.push(series)
        commands.add(marks.start, end, index, term, now)
      }
    } else if (kind === undefined || kind > Kind.marked) {
      throw new Error(`a later version of effect-raft wrote entry ${index}. Start the node with it`)
    }
    start = end
    index++
  }
  return { last: index - 1, commands, sent }
}
