/**
 * A simulated state machine whose state is the list of applied entries.
 *
 * The state machine has one task queue (apply entries, restore a snapshot, take a snapshot) and may be slow. A snapshot
 * that is ready to restore supersedes all earlier tasks.
 */
import type { Durability, Log, LogPosition } from "effect-raft/engine"
import type * as Disk from "./disk.ts"

/** A queued unit of work for the state machine. */
export type Task =
  | { readonly _tag: "Apply"; readonly from: LogPosition.Index; readonly entries: ReadonlyArray<Disk.Entry> }
  | { readonly _tag: "Restore"; readonly snapshot: Log.Snapshot; readonly after: Durability.WriteId }
  | { readonly _tag: "Take"; readonly index: LogPosition.Index }

/** The state and task queue of a simulated state machine. */
export interface Machine {
  /** The entries that were applied or restored. */
  readonly contents: ReadonlyArray<Disk.Entry>
  readonly tasks: ReadonlyArray<Task>
  /** The state for a snapshot that is being taken. */
  readonly taking: ReadonlyArray<Disk.Entry> | undefined
}

/** Creates an idle state machine that has applied `contents`. */
export const make = (contents: ReadonlyArray<Disk.Entry> = []): Machine => ({
  contents,
  tasks: [],
  taking: undefined
})

/** Appends a task to the queue. */
export const enqueue = (machine: Machine, task: Task): Machine => ({ ...machine, tasks: [...machine.tasks, task] })

/** Reads the state in the snapshot at an index. Undefined if there is no such snapshot. */
type Restorable = (index: LogPosition.Index) => ReadonlyArray<Disk.Entry> | undefined

const apply = (machine: Machine, { entries, from }: Extract<Task, { _tag: "Apply" }>, upTo: number): Machine => {
  if (from !== machine.contents.length + 1) {
    throw new Error(`cannot apply entry ${from} to a state at index ${machine.contents.length}`)
  }
  const count = Math.min(entries.length, upTo - from + 1)
  const rest: ReadonlyArray<Task> = count < entries.length
    ? [{ _tag: "Apply", from: from + count, entries: entries.slice(count) }]
    : []
  return {
    ...machine,
    contents: [...machine.contents, ...entries.slice(0, count)],
    tasks: [...rest, ...machine.tasks.slice(1)]
  }
}

/** Executes tasks up to the entry `upTo`. A `Restore` task waits until its write (`after`) is durable. */
export const run = (
  machine: Machine,
  upTo: LogPosition.Index,
  persisted: Durability.WriteId,
  restorable: Restorable
): Machine => {
  let current = machine
  while (true) {
    const ready = current.tasks.findLastIndex((task) => task._tag === "Restore" && task.after <= persisted)
    const tasks = ready === -1 ? current.tasks : current.tasks.slice(ready)
    const task = tasks[0]
    if (task === undefined) return current
    if (task._tag === "Restore") {
      if (task.after > persisted || task.snapshot.index > upTo) return current
      const contents = restorable(task.snapshot.index)
      if (contents === undefined) {
        throw new Error(`cannot restore the snapshot at index ${task.snapshot.index}: it does not exist`)
      }
      current = { ...current, contents, tasks: tasks.slice(1) }
    } else if (task._tag === "Take") {
      if (task.index !== current.contents.length) {
        throw new Error(`cannot take a snapshot at index ${task.index} of a state at index ${current.contents.length}`)
      }
      current = { ...current, taking: current.contents, tasks: tasks.slice(1) }
    } else {
      if (task.from > upTo) return current
      current = apply({ ...current, tasks }, task, upTo)
    }
  }
}

/** Returns the checksum of a state, which also depends on `encoding`. */
const checksumOf = (contents: ReadonlyArray<Disk.Entry>, encoding: number): number =>
  contents.reduce(
    (sum, { content, term }) => [...content].reduce((sum, char) => Math.imul(sum, 31) + char.charCodeAt(0), sum) ^ term,
    encoding
  ) >>> 0

/** Encodes a state as a snapshot: one byte per entry, plus `encoding` bytes of padding. */
export const writeDown = (contents: ReadonlyArray<Disk.Entry>, encoding: number): Disk.Taken => {
  const padding = Array.from({ length: encoding }, (): Disk.Entry => ({ term: 0, content: "" }))
  const bytes = [...contents, ...padding]
  return { index: contents.length, size: bytes.length, checksum: checksumOf(contents, encoding), bytes }
}
