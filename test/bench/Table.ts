/**
 * One table of the benchmark: who takes part in it, what each says in a round, and what we want to see.
 */
import type { Enter, Plan } from "./Bursts.ts"
import type { Chart } from "./Chart.ts"
import type { Goal, Sample } from "./Figures.ts"

/** What a contestant says in one round. */
export type Measured = ReadonlyArray<Omit<Sample, "contestant" | "round">>

interface Named {
  readonly name: string
  /** Everything about it that another choice would change. */
  readonly settings: string
  /** Makes it ready, once, before the first round; why it cannot take part, if it cannot. */
  readonly prepare?: () => Promise<string | undefined>
}

/** It has the machine for itself in each round, or takes turns with the others by the `plan` of its table. */
export type Contestant =
  & Named
  & ({ readonly measure: (options: Options) => Promise<Measured> } | { readonly enter: Enter })

export interface Options {
  /** For whoever tries something out: fewer rounds, and shorter ones. */
  readonly isQuick: boolean
  /** Runs our callers under the profiler. */
  readonly isProfiled: boolean
  /** The folder with our programs, in this checkout or in another one. */
  readonly nodes: string
  /** Values of the table's own flags. */
  readonly flags: Readonly<Record<string, string>>
}

export interface Table {
  readonly name: string
  readonly title: string
  /** What the figures mean, and under which conditions they came about. */
  readonly conditions: (options: Options) => string
  readonly rounds: { readonly full: number; readonly quick: number }
  /** The flags that only this table has, with what they are if they are not given. */
  readonly flags?: Readonly<Record<string, string>>
  readonly contestants: ReadonlyArray<Contestant>
  readonly plan?: (options: Options) => Plan
  readonly goals: ReadonlyArray<Goal>
  /** Curves through what was measured. */
  readonly charts?: ReadonlyArray<Chart>
}
