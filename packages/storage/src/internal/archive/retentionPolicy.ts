/** Decides which archived files to keep. All lists are in log order. */
import type { Retention } from "effect-raft/StateMachine"
import type { RetainedSnapshot } from "effect-raft/Storage"
import type { Archived } from "./archiveNames.ts"

type Files = ReadonlyArray<Archived>

export interface Limits extends Retention {
  /** The archive's clock. */
  readonly now: number
  /** The index of the node's current snapshot. */
  readonly current: number
  /** The bytes that the disk can spare for the archive. */
  readonly room: number
}

const maxBases = 4
const maxFiles = 4096

/** The default budget is this many bytes or this many copies of the largest base, whichever is more. */
const defaultBudget = { bytes: 2 * 1024 ** 3, copies: 2 * maxBases }

export const bytesOf = (files: Files): number => files.reduce((sum, { bytes }) => sum + bytes, 0)

const isBase = ({ kind }: Archived): boolean => kind === "base"

/** Whether a replay can start at this file. The log's first entry needs no base. */
const isStart = (file: Archived): boolean => isBase(file) || file.index === 0

/** Whether the earlier files lead up to this one without a gap. */
const isContinued = (file: Archived, files: Files): boolean =>
  files.some(({ index, last }) => index < file.index && last >= file.index)

/** The files that a replay from `start` needs, and all later ones. */
const since = (start: Archived, files: Files): Files =>
  files.filter((file) => file === start || file.last > start.index)

/** The base whose neighbours are closest in time. Deleting it lengthens a replay, but does not shorten the reach. */
const redundantBase = (files: Files, barrier = 0): Archived | undefined => {
  const bases = files.filter(isBase)
  return bases.flatMap((base, at) => {
    const before = bases[at - 1]
    const after = bases[at + 1]
    if (before === undefined || after === undefined || (before.index < barrier && barrier <= base.index)) return []
    return isContinued(base, files) ? [{ base, span: after.addedAt - before.addedAt }] : []
  }).sort((one, other) => one.span - other.span)[0]?.base
}

/**
 * Returns the files to keep, from the first start at or after `from`. Only a lack of room, or a window of 0, removes
 * the previous snapshot.
 */
export const select = (all: Files, limits: Limits, from = 0): Files => {
  const { current, maxBytes, now, room, window } = limits
  const [oldest, next] = all.filter((file) => isStart(file) && file.index >= from)
  if (oldest === undefined || window === 0) return []
  const files = since(oldest, all)
  const bases = files.filter(isBase)
  const usual = Math.max(defaultBudget.bytes, ...bases.map(({ bytes }) => defaultBudget.copies * bytes))
  const budget = Math.min(room, maxBytes ?? usual)
  const isOverBudget = bytesOf(files) > budget
  const advance = () => select(files, limits, oldest.index + 1)

  const mayAdvance = next !== undefined && next.index < current
  if (mayAdvance && files.every(({ addedAt, index }) => index >= next.index || now - addedAt >= window)) {
    return advance()
  }
  const hasTooManyBases = bases.length > maxBases || (isOverBudget && bytesOf(bases) > budget / 2)
  const redundant = hasTooManyBases ? redundantBase(files, limits.barrier?.()) : undefined
  if (redundant !== undefined) return select(files.filter((file) => file !== redundant), limits, from)
  return bytesOf(files) > room || (mayAdvance && (isOverBudget || files.length > maxFiles)) ? advance() : files
}

/** The files without their oldest part, which ends at the next start that needs fewer files. */
export const withoutOldest = (files: Files): Files => {
  const next = files.find((file) => isStart(file) && since(file, files).length < files.length)
  return next === undefined ? [] : since(next, files)
}

/** Whether a replay can start before `index`. */
export const reachesBefore = (files: Files, index: number): boolean =>
  files.some((file) => isStart(file) && file.index < index)

/** The oldest state from which the files lead to the last archived entry without a gap. */
export const reachOf = (files: Files): { readonly start: RetainedSnapshot | undefined; readonly last: number } => {
  let start: RetainedSnapshot | undefined
  let last = 0
  for (const file of files) {
    const { index, takenAt } = file
    if (index > last) start = undefined
    if (isStart(file)) start ??= { index, ...(takenAt > 0 && { takenAt }) }
    last = Math.max(last, file.last)
  }
  return { start, last }
}
