/**
 * Lets contestants take turns in short bursts. All of them run at the same time, and rest while another has its turn. A
 * shared machine can be twice as slow a minute later, and then it is so for all of them.
 *
 * A program with callers reads a line for each burst, `<work> <callers> <milliseconds>`, and answers with a `Load` as a
 * line of JSON.
 */
import { spread } from "./Figures.ts"
import type { Load } from "./nodes/Load.ts"
import * as Processor from "./Processor.ts"
import * as Program from "./Program.ts"
import type { Measured, Options } from "./Table.ts"

/** One kind of work, by so many callers. */
export interface Stage {
  readonly work: string
  readonly callers: number
}

/** A stage that does not count. It lasts until there were so many calls, and so many seconds have passed. */
export interface WarmUp extends Stage {
  readonly calls?: number
  readonly seconds?: number
}

/** What came of all bursts of a stage. */
export interface Total extends Stage {
  readonly perSecond: number
  /** The medians of what the bursts say, in microseconds. */
  readonly p50: number
  readonly p99: number
  /** The processor time of all processes of the contestant for one call, in microseconds. */
  readonly processor: number
}

export interface Plan {
  /** A node runs for weeks, and V8 compiles for thousands of calls. The fewer the callers, the longer that takes. */
  readonly warmUps: ReadonlyArray<WarmUp>
  readonly stages: ReadonlyArray<Stage>
  /** How many bursts a stage has in a round, and how long each is, in milliseconds. */
  readonly turns: number
  readonly length: number
  readonly figures: (totals: ReadonlyArray<Total>) => Measured
}

/** A contestant that runs. */
export interface Entrant {
  /** Sends a line to the program that does this work, and returns its answer. */
  readonly ask: (line: string, work: string) => Promise<string>
  /** Their children count as well. */
  readonly processes: ReadonlyArray<number>
}

/** Starts a contestant, and ends it after `body`. */
export type Enter = <A>(options: Options, body: (entrant: Entrant) => Promise<A>) => Promise<A>

/** How long a program may take to start, or to answer, in milliseconds. */
export const patience = 120_000

/** Starts callers in a process of their own. `servers` are the processes that they ask. */
export const callers = <A>(
  command: Program.Command,
  servers: ReadonlyArray<number>,
  body: (entrant: Entrant) => Promise<A>
): Promise<A> => Program.use(command, patience, ({ ask, pid }) => body({ ask, processes: [pid, ...servers] }))

/** `millis` is its processor time. Under the profiler it has the functions that took the most. */
type Burst = Load & { readonly hottest?: ReadonlyArray<string>; readonly millis: number }

const burst = async ({ ask, processes }: Entrant, { callers, work }: Stage, how: string): Promise<Burst> => {
  const before = Processor.millis(processes)
  const load: Load = JSON.parse(await ask(`${work} ${callers} ${how}`, work))
  return { ...load, millis: Processor.millis(processes) - before }
}

const warmUp = async (entrant: Entrant, { calls = 0, seconds = 0, ...stage }: WarmUp): Promise<void> => {
  const end = performance.now() + 1000 * seconds
  for (let done = 0; done < calls || performance.now() < end;) done += (await burst(entrant, stage, "400")).all
}

/** Rates and processor time come from the sums, so they include rare work, such as a snapshot. */
export const totalOf = (stage: Stage, bursts: ReadonlyArray<Burst>): Total => {
  const sum = (name: "all" | "millis" | "operations" | "seconds") => bursts.reduce((sum, each) => sum + each[name], 0)
  const median = (name: "p50" | "p99") => spread(bursts.map((each) => each[name])).median
  const perSecond = sum("operations") / sum("seconds")
  return { ...stage, perSecond, p50: median("p50"), p99: median("p99"), processor: 1000 * sum("millis") / sum("all") }
}

/** Returns the figures of each entrant. */
export const takeTurns = async (plan: Plan, entrants: ReadonlyArray<Entrant>): Promise<ReadonlyArray<Measured>> => {
  for (const stage of plan.warmUps) for (const entrant of entrants) await warmUp(entrant, stage)
  const all = entrants.map((entrant) => ({ entrant, totals: [] as Array<Total>, bursts: [] as Array<Burst> }))
  for (const stage of plan.stages) {
    for (let turn = 0; turn < plan.turns; turn++) {
      // What one leaves to do later disturbs the next one. So the order changes.
      for (const { bursts, entrant } of turn % 2 === 0 ? all : all.toReversed()) {
        bursts.push(await burst(entrant, stage, String(plan.length)))
      }
    }
    for (const { bursts, totals } of all) totals.push(totalOf(stage, bursts.splice(0)))
  }
  return all.map(({ totals }) => plan.figures(totals))
}

/** Prints where the process with the callers spends its time in each stage. It must be one of ours. */
export const profile = async ({ stages }: Plan, entrant: Entrant): Promise<void> => {
  for (const stage of stages) {
    const { hottest = [] } = await burst(entrant, stage, "2000 profile")
    console.log([`\n${stage.work}, ${stage.callers} at a time:`, ...hottest].join("\n"))
  }
}

/** Says how the figures of a plan come about. */
export const describe = ({ length, turns, warmUps }: Plan): string => {
  const until = warmUps.map(({ callers, calls, seconds, work }) =>
    `${calls === undefined ? `${seconds} s` : calls.toLocaleString("en-US")} of \`${work}\` by ${callers}`
  )
  return `All contestants run at the same time, and take turns: a figure of a round comes from ${turns} bursts of `
    + `${length} ms. The work goes on for ${
      length / 4
    } ms before each burst is measured. Each contestant has warmed up `
    + `with ${until.join(", ")}. Processor time is that of all its processes together, for one call.`
}

/** Such as `1 caller` and `16 callers`. */
export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`
