/** The definition of one benchmark table: its subjects and their measurements. */
import type { Enter, Plan } from "./Bursts.ts"
import type { Sample } from "./Statistics.ts"

/** A subject's results in one round. */
export type Measured = ReadonlyArray<Omit<Sample, "contestant" | "round">>

interface Named {
  readonly name: string
  /** Every setting that affects its results. */
  readonly settings: string
  /** Whether it does only the unavoidable work. A floor shows what is reachable, and is no competitor. */
  readonly isFloor?: true
  /** Runs once before the first round. Returns the reason if the subject must be skipped. */
  readonly prepare?: () => Promise<string | undefined>
}

interface MeasuredAlone {
  readonly measure: (options: Options) => Promise<Measured>
  /** Whether `measure` runs the programs in `Options.nodes`, as `--beside` requires. */
  readonly runsBeside?: true
}

/** A subject is either measured alone in each round, or interleaved with the others by its table's `plan`. */
export type Subject =
  & Named
  & (MeasuredAlone | { readonly enter: Enter })

export interface Options {
  /** Runs fewer and shorter rounds, for experiments. */
  readonly isQuick: boolean
  /** Runs the effect-raft callers under the profiler. */
  readonly isProfiled: boolean
  /** The folder of the effect-raft node scripts, which import the packages of this or another checkout. */
  readonly nodes: string
  /** The values of the table's own flags. */
  readonly flags: Readonly<Record<string, string>>
  /** The one of the table's `dataSets` that is being measured. */
  readonly dataSet?: string
}

export interface Table {
  readonly name: string
  readonly title: string
  /** Describes the methodology and the conditions. */
  readonly conditions: (options: Options) => string
  readonly rounds: { readonly full: number; readonly quick: number }
  /** Whether `Options.nodes` imports the published bundles. Sources would inflate memory and start-up time. */
  readonly isBundled?: true
  /** The table's own flags, with their defaults. */
  readonly flags?: Readonly<Record<string, string>>
  /** Data that takes long to load. The interleaved subjects start once for each data set, instead of each round. */
  readonly dataSets?: ReadonlyArray<string>
  readonly contestants: ReadonlyArray<Subject>
  readonly plan?: (options: Options) => Plan
}
