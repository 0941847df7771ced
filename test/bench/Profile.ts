/** CPU profiling of an effect-raft process during a measurement. */
import { Effect } from "effect"
import { Session } from "node:inspector/promises"
import { basename } from "node:path"

/** The number of functions to list. */
const count = 40

/** Runs an effect under the profiler, and lists the functions with the most self time, one per line. */
export const during = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.acquireUseRelease(
    Effect.promise(async () => {
      const session = new Session()
      session.connect()
      await session.post("Profiler.enable")
      await session.post("Profiler.setSamplingInterval", { interval: 200 })
      await session.post("Profiler.start")
      return session
    }),
    (session) =>
      Effect.gen(function*() {
        const result = yield* effect
        const { profile } = yield* Effect.promise(() => session.post("Profiler.stop"))
        return [result, hottest(profile)] as const
      }),
    (session) => Effect.sync(() => session.disconnect())
  )

/** The profile format of `node:inspector`. */
interface Profile {
  readonly nodes: ReadonlyArray<{
    readonly id: number
    readonly callFrame: { readonly functionName: string; readonly url: string; readonly lineNumber: number }
  }>
  readonly samples?: ReadonlyArray<number> | undefined
  readonly timeDeltas?: ReadonlyArray<number> | undefined
}

const hottest = ({ nodes, samples = [], timeDeltas = [] }: Profile): ReadonlyArray<string> => {
  const names = new Map(nodes.map(({ callFrame: { functionName, lineNumber, url }, id }) => {
    const where = url === "" ? "" : ` ${basename(url)}:${lineNumber + 1}`
    return [id, `${functionName === "" ? "(anonymous)" : functionName}${where}`]
  }))
  const times = new Map<string, number>()
  samples.forEach((id, i) => {
    const name = names.get(id) ?? "?"
    times.set(name, (times.get(name) ?? 0) + (timeDeltas[i] ?? 0))
  })
  // Excludes the profiler's own time.
  const measured = [...times].filter(([name]) => !name.includes("node:inspector"))
  const total = measured.reduce((sum, [, time]) => sum + time, 0)
  return measured
    .sort(([, left], [, right]) => right - left)
    .slice(0, count)
    .map(([name, time]) => `${(100 * time / total).toFixed(1).padStart(5)} %  ${name}`)
}
