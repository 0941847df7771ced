/**
 * Interleaves benchmark subjects in short bursts. All are started together, and each idles while another is measured. A
 * shared machine can be twice as slow a minute later, and interleaving spreads that evenly.
 *
 * A load generator reads one line per burst, `<work> <callers> <milliseconds>`, and responds with a `Load` as a JSON
 * line. A SQL load generator also responds to `count <query>`, with the query's result as `operations`.
 * Those of effect-raft accept a rate, such as `20/s`, in place of the callers.
 */
import { setTimeout as sleep } from "node:timers/promises"
import * as CpuTime from "./CpuTime.ts"
import type { Load } from "./nodes/Load.ts"
import * as Program from "./Program.ts"
import { spread } from "./Statistics.ts"
import type { Measured, Options } from "./Table.ts"
import * as WarmUp from "./WarmUp.ts"

/** A workload and its number of concurrent callers. */
export interface Stage {
  readonly work: string
  readonly callers: number
  /** Starts this many calls per second instead, however many are in flight. */
  readonly rate?: number
}

/** The aggregate of all bursts of a stage. */
export interface Total extends Stage {
  readonly perSecond: number
  /** The medians of the bursts' latency percentiles, in microseconds. */
  readonly p50: number
  readonly p99: number
  /** The CPU time per call of all the subject's processes, in microseconds. */
  readonly cpuTime: number
  /** Set if these are the first calls of a new process. */
  readonly isCold?: true
}

/** The bursts of a published result. With fewer, one snapshot decides a ratio. */
export const perResult = 11

/** The number of first calls that are measured. V8 has then optimized little, as in a quiet application. */
const coldCalls = 3000

/** The length of a burst of first calls, in milliseconds. It bounds by how much they exceed their number. */
const coldLength = 80

export interface Plan {
  /** A stage whose first calls are measured before any warm-up. */
  readonly cold?: Stage | undefined
  readonly warmUps: ReadonlyArray<Stage & WarmUp.Length>
  readonly stages: ReadonlyArray<Stage>
  /** The number of bursts per stage and round, and the length of each in milliseconds. */
  readonly bursts: number
  readonly length: number
  /** How long all subjects idle before each burst, in milliseconds. */
  readonly pause?: number
  /** Whether a rate covers all calls of a burst, and the time until all of the subject's processes are idle. */
  readonly isTimedUntilIdle?: true
  readonly figures: (totals: ReadonlyArray<Total>) => Measured
}

/** A running subject. */
export interface RunningSubject {
  /** Sends a line to the process that runs this workload, and returns its response. */
  readonly request: (line: string, work: string) => Promise<string>
  /** The processes whose CPU time is measured, including their children. */
  readonly processes: ReadonlyArray<number>
  /** The workloads that the subject cannot run. It has no figures for them. */
  readonly lacks?: ReadonlyArray<string>
  /** Whether it runs machine code from the start. A warm-up by count then takes a tenth of the calls. */
  readonly isCompiled?: true
  /** Observes the subject after the last burst. The subjects are observed concurrently, so they idle equally long. */
  readonly whileIdle?: () => Promise<Measured>
  /** Takes further measurements, while the other subjects idle. */
  readonly afterBursts?: () => Promise<Measured>
}

/** Starts a subject, and stops it after `body`. */
export type Enter = <A>(options: Options, body: (subject: RunningSubject) => Promise<A>) => Promise<A>

/** The timeout for a process to start or respond, in milliseconds. */
export const timeout = 120_000

/** Starts a load generator in its own process. `servers` are the processes that it calls. */
export const callers = <A>(
  command: Program.Command,
  servers: ReadonlyArray<number>,
  body: (subject: RunningSubject) => Promise<A>
): Promise<A> => Program.use(command, timeout, ({ request, pid }) => body({ request, processes: [pid, ...servers] }))

/** `millis` is the burst's CPU time. `hottest` lists the most expensive functions when profiling. */
type Burst = Load & { readonly hottest?: ReadonlyArray<string>; readonly millis: number }

const burst = async (
  { request, processes }: RunningSubject,
  { callers, rate, work }: Stage,
  how: string
): Promise<Burst> => {
  const before = CpuTime.millis(processes)
  const pace = rate === undefined ? callers : `${rate}/s`
  const load: Load = JSON.parse(await request(`${work} ${pace} ${how}`, work))
  return { ...load, millis: CpuTime.millis(processes) - before }
}

/** Runs a burst, and adds the work that remains after its last reply: that of followers and garbage collectors. */
const burstUntilIdle: typeof burst = async (subject, stage, how) => {
  const [start, before] = [performance.now(), CpuTime.millis(subject.processes)]
  const load = await burst(subject, stage, how)
  const untilLastReply = performance.now() - start
  const deferred = await CpuTime.untilIdle(CpuTime.intervals(subject.processes), timeout)
  const millis = CpuTime.millis(subject.processes) - before
  return { ...load, operations: load.all, seconds: (untilLastReply + deferred) / 1000, millis }
}

const canRun = ({ lacks = [] }: RunningSubject, { work }: Stage): boolean => !lacks.includes(work)

const warmUp = async (run: typeof burst, subjects: ReadonlyArray<RunningSubject>, stage: Stage & WarmUp.Length) => {
  for (const [at, subject] of subjects.entries()) {
    if (!canRun(subject, stage)) continue
    const calls = (stage.calls ?? 0) / (subject.isCompiled ? 10 : 1)
    const isWarm = await WarmUp.run({ ...stage, calls }, (milliseconds) => run(subject, stage, String(milliseconds)))
    if (!isWarm) console.error(`The rate of subject ${at + 1} was not steady after the warm-up of ${nameOf(stage)}.`)
  }
}

/** Throughput and CPU time come from the sums, so they include rare work such as snapshots. */
export const totalOf = (stage: Stage, bursts: ReadonlyArray<Burst>): Total => {
  const sum = (name: "all" | "millis" | "operations" | "seconds") => bursts.reduce((sum, each) => sum + each[name], 0)
  const median = (name: "p50" | "p99") => spread(bursts.map((each) => each[name])).median
  const perSecond = sum("operations") / sum("seconds")
  return { ...stage, perSecond, p50: median("p50"), p99: median("p99"), cpuTime: 1000 * sum("millis") / sum("all") }
}

/** Measures the first calls of each subject, in interleaved bursts. */
const firstCalls = async (subjects: ReadonlyArray<RunningSubject>, stage: Stage): Promise<ReadonlyArray<Total>> => {
  const all = subjects.map((subject) => ({ subject, left: coldCalls, bursts: [] as Array<Burst> }))
  for (let open = all; open.length > 0; open = all.filter(({ left }) => left > 0)) {
    for (const each of open) {
      const load = await burst(each.subject, stage, String(coldLength))
      each.left -= load.all
      each.bursts.push(load)
    }
  }
  return all.map(({ bursts }) => ({ ...totalOf(stage, bursts), isCold: true }))
}

/**
 * Measures all subjects in interleaved bursts, and returns each subject's results by round. All rounds of a stage
 * precede the next stage, which may change the data.
 */
export const interleave = async (
  plan: Plan,
  subjects: ReadonlyArray<RunningSubject>,
  rounds: number
): Promise<ReadonlyArray<ReadonlyArray<Measured>>> => {
  const run = plan.isTimedUntilIdle ? burstUntilIdle : burst
  const cold = plan.cold === undefined ? [] : await firstCalls(subjects, plan.cold)
  for (const stage of plan.warmUps) await warmUp(run, subjects, stage)
  const all = subjects.map((subject, at) => ({
    subject,
    byRound: Array.from({ length: rounds }, (_, round) => round === 0 ? cold.slice(at, at + 1) : []),
    bursts: [] as Array<Burst>
  }))
  for (const stage of plan.stages) {
    const able = all.filter(({ subject }) => canRun(subject, stage))
    for (let i = 0; i < rounds * plan.bursts; i++) {
      // Alternates the order, because one subject's deferred work disturbs the next.
      for (const { bursts, subject } of i % 2 === 0 ? able : able.toReversed()) {
        if (plan.pause !== undefined) await sleep(plan.pause)
        bursts.push(await run(subject, stage, String(plan.length)))
      }
    }
    for (const { bursts, byRound } of able) {
      for (const totals of byRound) totals.push(totalOf(stage, bursts.splice(0, plan.bursts)))
    }
  }
  const figures: Array<ReadonlyArray<Measured>> = []
  const observed = await Promise.all(subjects.map(async ({ whileIdle }) => await whileIdle?.() ?? []))
  for (const [at, { byRound, subject }] of all.entries()) {
    const further = [...observed[at] ?? [], ...await subject.afterBursts?.() ?? []]
    figures.push(byRound.map((totals) => [...plan.figures(totals), ...further]))
  }
  return figures
}

/** Prints a CPU profile of the load generator for each stage. Only for effect-raft processes. */
export const profile = async ({ stages }: Plan, subject: RunningSubject): Promise<void> => {
  for (const stage of stages) {
    const { hottest = [] } = await burst(subject, stage, "2000 profile")
    const pace = stage.rate === undefined ? `${stage.callers} concurrent` : `${stage.rate} per second`
    console.log([`\n${stage.work}, ${pace}:`, ...hottest].join("\n"))
  }
}

const nameOf = ({ callers, work }: Stage): string => `\`${work}\` by ${counted(callers, "caller")}`

/** Describes a plan's methodology. */
export const describe = ({ bursts, isTimedUntilIdle, length, warmUps }: Plan): string => {
  const warmUpStages = warmUps.map((stage) => `${nameOf(stage)} ${WarmUp.describe(stage)}`)
  const timing = isTimedUntilIdle
    ? `${length + length / 4} ms. The clock runs on while the subject's processes finish their work, until together `
      + "they use less than a third of a core"
    : `${length} ms, each preceded by ${length / 4} ms of unmeasured load`
  return "All subjects are started together and measured in turn. Each result of a round comes from the totals of "
    + `${counted(bursts, "burst")} of ${timing}. Warm-up: `
    + `${warmUpStages.join(", ")}. CPU time is per call, summed over all of a subject's processes.`
}

/** Names the callers of a result, such as `1 caller` or `1 caller's first 3,000`. */
export const callersOf = ({ callers, isCold }: Total, noun: string): string =>
  `${counted(callers, noun)}${isCold ? `'s first ${coldCalls.toLocaleString("en-US")}` : ""}`

/** Formats a count with its noun, such as `1 caller` or `16 callers`. */
export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`
